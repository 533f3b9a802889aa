using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>"Show who is viewing a record", built from the packages, on two nodes.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class RecordViewersTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    private const string Viewers = "record-viewers";

    [BrowserAndNpmFact]
    public async Task A_reader_is_listed_only_in_the_open_record_with_htmx_and_with_full_page_loads()
    {
        using var folder = new TestFolder();
        var programs = await RecordViewersApplication.BuildAsync(folder.FullName, await packages.PackedAsync());
        var (first, url, node) = await programs.ServeAsync(RecordViewersApplication.Name);
        await using var firstCleanup = first;
        var (second, otherUrl, _) = await programs.ServeAsync(RecordViewersApplication.Name, node);
        await using var secondCleanup = second;

        foreach (var htmx in RecordViewersApplication.HtmxPackages.Append(""))
            await CheckNavigationAsync(url, otherUrl, htmx);
        await CheckAccessAndOutageAsync(url, otherUrl);
    }

    private static async Task GoAsync(IPage page, string path)
    {
        // htmx boosts the links of a new page only when it has settled.
        await Assertions.Expect(page.Locator(".htmx-settling, .htmx-swapping, .htmx-added")).ToHaveCountAsync(0);
        await page.ClickAsync($"a[href='{path}']");
        await Assertions.Expect(page.Locator("h1")).ToHaveTextAsync(path);
    }

    private static Task ShowsAsync(IPage page, params string[] texts) => Assertions.Expect(page.Locator(Viewers)).ToHaveTextAsync(texts);

    private static async Task AnnIsOnlyInAsync(string url, string topic)
    {
        using var http = new HttpClient();
        await Eventually.HoldsAsync($"Ann to be only in '{topic}'", Expect.WaitTimeout, async () =>
            await http.GetStringAsync($"{url}/topics/Ann") is var topics && topics == topic ? null : topics
        );
    }

    private async Task CheckNavigationAsync(string url, string otherUrl, string htmx)
    {
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/login/Ann?htmx={htmx}");
        var bob = await browser.OpenAsync($"{otherUrl}/login/Bob?htmx={htmx}");
        await ann.EvaluateAsync("window.isFirstDocument = true");
        await GoAsync(ann, "/view/2");
        await AnnIsOnlyInAsync(otherUrl, "ticket:2");
        await GoAsync(ann, "/view/01");
        await AnnIsOnlyInAsync(otherUrl, "ticket:1");
        await ShowsAsync(bob, "Ann is viewing", "");

        await GoAsync(bob, "/view/1");
        await ShowsAsync(bob, "Ann is viewing");
        await ShowsAsync(ann, "Bob is viewing");
        await GoAsync(ann, "/edit/1");
        await ShowsAsync(bob, "Ann is editing");
        await ShowsAsync(ann, "Bob is viewing");

        await GoAsync(ann, "/");
        await ShowsAsync(bob, "");
        await ShowsAsync(ann, "Bob is viewing", "");
        Assert.Equal(htmx != "", await ann.EvaluateAsync<bool>("!!window.isFirstDocument"));

        await ann.EvaluateAsync("setTimeout(() => history.back())");
        await ShowsAsync(bob, "Ann is editing");
        await ann.CloseAsync();
        await ShowsAsync(bob, "");
    }

    private async Task CheckAccessAndOutageAsync(string url, string otherUrl)
    {
        await using var browser = new RemoteBrowser(chromium);
        var (ann, bob) = (await browser.OpenAsync($"{url}/login/Ann"), await browser.OpenAsync($"{otherUrl}/login/Bob"));
        await GoAsync(ann, "/view/1");
        await ShowsAsync(bob, "Ann is viewing", "");
        await GoAsync(bob, "/view/2");

        var eve = await browser.OpenAsync($"{otherUrl}/login/Eve");
        await ShowsAsync(eve, "", "Bob is viewing");
        await GoAsync(eve, "/view/1");
        await Assertions.Expect(eve.Locator(Viewers)).ToContainTextAsync("You cannot open this ticket.");
        await ann.Locator(Viewers).EvaluateAsync("element => element.dataset.topic = 'ticket:01'");
        await Assertions.Expect(ann.Locator(Viewers)).ToContainTextAsync("You cannot open this ticket.");

        await GoAsync(eve, "/view/2");
        await ShowsAsync(eve, "Bob is viewing");
        browser.LinkOf(eve).Partition();
        await ShowsAsync(eve, "No connection");
        browser.LinkOf(eve).Heal();
        await ShowsAsync(eve, "Bob is viewing");
    }
}
