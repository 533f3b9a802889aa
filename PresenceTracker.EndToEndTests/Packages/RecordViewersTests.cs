using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>"Show who is viewing a record" in the HelpDesk sample, built from the packages, on two nodes.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class RecordViewersTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    private const string Viewers = "presence-avatars";

    [BrowserAndNpmFact]
    public async Task A_reader_is_listed_only_in_the_open_record_with_htmx_Turbo_and_full_page_loads()
    {
        using var folder = new TestFolder();
        var programs = await HelpDeskApplication.BuildWithSwapsAsync(folder.FullName, await packages.PackedAsync());
        var (first, url, node) = await programs.ServeAsync(HelpDeskApplication.Name);
        await using var firstCleanup = first;
        var (second, otherUrl, _) = await programs.ServeAsync(HelpDeskApplication.Name, node);
        await using var secondCleanup = second;

        foreach (var library in HelpDeskApplication.Libraries.Keys.Append(""))
            await CheckNavigationAsync(url, otherUrl, library);
        foreach (var library in HelpDeskApplication.Libraries.Keys)
            await CheckSwapAndSignInAsync(otherUrl, url, library);
        await CheckAccessAndOutageAsync(url, otherUrl);
    }

    private static async Task GoAsync(IPage page, string path)
    {
        // htmx boosts the links of a new page only when it has settled, and Turbo first shows a cached page.
        await Assertions.Expect(page.Locator(".htmx-settling, .htmx-swapping, .htmx-added, html[aria-busy]")).ToHaveCountAsync(0);
        await page.ClickAsync($"nav a[href='{path}']");
        await Assertions.Expect(page.Locator("#path")).ToHaveTextAsync(path);
    }

    private static async Task AnnIsOnlyInAsync(string url, string topic)
    {
        using var http = new HttpClient();
        await Eventually.HoldsAsync($"Ann to be only in '{topic}'", Expect.WaitTimeout, async () =>
            await http.GetStringAsync($"{url}/topics/Ann") is var topics && topics == $"online {topic}" ? null : topics
        );
    }

    private async Task CheckNavigationAsync(string url, string otherUrl, string library)
    {
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/login/Ann?library={library}");
        var bob = await browser.OpenAsync($"{otherUrl}/login/Bob?library={library}");
        await ann.EvaluateAsync("window.isFirstDocument = true");
        await GoAsync(ann, "/tickets/2");
        await AnnIsOnlyInAsync(otherUrl, "ticket:2");
        await GoAsync(ann, "/tickets/01");
        await AnnIsOnlyInAsync(otherUrl, "ticket:1");
        await bob.ShowsAvatarsAsync("Ann", "", "");

        await GoAsync(bob, "/tickets/1");
        await bob.ShowsAvatarsAsync("Ann");
        await ann.ShowsAvatarsAsync("Bob");
        await GoAsync(ann, "/tickets/1/edit");
        await bob.ShowsAvatarsAsync("Ann is editing");
        await ann.ShowsAvatarsAsync("Bob");

        await GoAsync(ann, "/");
        await bob.ShowsAvatarsAsync("");
        await ann.ShowsAvatarsAsync("Bob", "", "");
        Assert.Equal(library != "", await ann.EvaluateAsync<bool>("!!window.isFirstDocument"));

        await ann.EvaluateAsync("setTimeout(() => history.back())");
        await bob.ShowsAvatarsAsync("Ann is editing");
        await ann.CloseAsync();
        await bob.ShowsAvatarsAsync("");
    }

    private async Task CheckSwapAndSignInAsync(string url, string otherUrl, string library)
    {
        await using var browser = new RemoteBrowser(chromium);
        var traffic = new SocketTraffic();
        var page = await browser.OpenAsync($"{url}/login/Ann?library={library}", prepare: traffic.RecordAsync);
        var bob = await browser.OpenAsync($"{otherUrl}/login/Bob");
        await GoAsync(page, "/mvc/2");
        await bob.ShowsAvatarsAsync("", "Ann", "");

        await GoAsync(page, "/mvc/2/edit");
        await bob.ShowsAvatarsAsync("", "Ann is editing", "");
        Assert.Equal((1, 0), (traffic.Sockets, traffic.CallsOf("Leave")));

        await page.GetByText("Sign in as Eve").ClickAsync();
        await Assertions.Expect(page.Locator("#path")).ToHaveTextAsync("/");
        await GoAsync(page, "/mvc/2/edit");
        await bob.ShowsAvatarsAsync("", "Eve is editing", "");
    }

    private async Task CheckAccessAndOutageAsync(string url, string otherUrl)
    {
        await using var browser = new RemoteBrowser(chromium);
        var (ann, bob) = (await browser.OpenAsync($"{url}/login/Ann"), await browser.OpenAsync($"{otherUrl}/login/Bob"));
        await GoAsync(ann, "/tickets/1");
        await bob.ShowsAvatarsAsync("Ann", "", "");
        await GoAsync(bob, "/tickets/2");

        var eve = await browser.OpenAsync($"{otherUrl}/login/Eve");
        await eve.ShowsAvatarsAsync("Bob", "");
        await GoAsync(eve, "/mvc/1");
        await eve.HasStateAsync(Viewers, "rejected", "You cannot open this ticket.");
        await ann.Locator(Viewers).EvaluateAsync("element => element.topic = 'ticket:01'");
        await ann.HasStateAsync(Viewers, "rejected", "You cannot open this ticket.");

        await GoAsync(eve, "/tickets/2");
        await eve.ShowsAvatarsAsync("Bob");
        browser.LinkOf(eve).Partition();
        await eve.HasStateAsync(Viewers, "disconnected");
        await eve.ShowsAvatarsAsync("");
        browser.LinkOf(eve).Heal();
        await eve.ShowsAvatarsAsync("Bob");
    }
}
