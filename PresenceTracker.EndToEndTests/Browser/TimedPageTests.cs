using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using static PresenceTracker.EndToEndTests.Browser.PresencePage;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Tests of the Host's page that depend on timing: its responsiveness, and how soon a user leaves.</summary>
public sealed class TimedPageTests(FullChromium chromium, ITestOutputHelper output) : IClassFixture<FullChromium>
{
    // Far less than the server's client timeout of 30 s, so that timeout cannot be the cause of the leave.
    private static readonly LocatorAssertionsToHaveCountOptions WithinGrace = new() { Timeout = 12_000 };

    [BrowserFact]
    public async Task The_page_renders_200_of_ten_thousand_updating_users_and_finds_the_others()
    {
        await using var node = await HostProcess.StartAsync();
        var page = await chromium.OpenAsync(node, "/?room=lobby");
        await PostAsync(node.Http, Enumerable.Range(0, 10_000), "first");

        await Expect(page.Locator("#room-count")).ToHaveTextAsync("10,000 users, 10,000 devices");
        await Expect(page.Locator("#people-note")).ToHaveTextAsync("Showing the first 200 of 10,000 users.");
        await Expect(page.Locator("#people > li")).ToHaveCountAsync(200);

        var frames = page.EvaluateAsync<double>(
            """
            () => new Promise(resolve => {
                const began = performance.now();
                let last = began, longest = 0;
                const frame = now => {
                    longest = Math.max(longest, now - last);
                    last = now;
                    now - began < 3000 ? requestAnimationFrame(frame) : resolve(longest);
                };
                requestAnimationFrame(frame);
            })
            """
        );
        await PostAsync(node.Http, Enumerable.Range(0, 10_000), "second");
        var longest = await frames;
        Figures.Print(output, $"while 10,000 users updated, the longest frame of the page took {longest:F0} ms");

        await page.GetByLabel("Find in this room").FillAsync("user-9999");
        await Expect(page.Locator("#people > li")).ToHaveCountAsync(1);
        await Expect(Row(page, "user-9999")).ToContainTextAsync("second");
        await page.GetByLabel("Find in this room").FillAsync("");
        await Expect(page.Locator("#people > li")).ToHaveCountAsync(200);
        await Screenshots.TakeAsync(page, "crowd");
        await page.CloseAsync();
    }

    [BrowserFact]
    public async Task A_user_who_follows_a_link_leaves_after_the_grace_and_rejoins_on_back_navigation()
    {
        await using var node = await HostProcess.StartAsync();
        var ann = await chromium.OpenAsync(node, "/?room=lobby&name=ann");
        var bob = await chromium.OpenAsync(node, "/?room=lobby&name=bob");
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
        await bob.EvaluateAsync("() => { window.isKept = true; }");

        await bob.EvaluateAsync("() => { location.href = '/health/live'; }");
        await Expect(Row(ann, "bob")).ToHaveCountAsync(0, WithinGrace);

        await bob.EvaluateAsync("() => { history.back(); }");
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();
        await Expect(bob.Locator("#connection")).ToBeHiddenAsync();
        Assert.True(await bob.EvaluateAsync<bool>("() => window.isKept === true"), "The page was not in the back/forward cache.");
        await Task.WhenAll(ann.CloseAsync(), bob.CloseAsync());
    }

    private static async Task PostAsync(HttpClient http, IEnumerable<int> users, string round)
    {
        var lines = users.Select(user => $$$"""{"topic":"lobby","key":"user-{{{user}}}","meta":{"round":"{{{round}}}"}}""");
        using var body = new StringContent(string.Join('\n', lines), Encoding.UTF8, "application/x-ndjson");
        using var response = await http.PostAsync("/api/presences?lease=5m", body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
