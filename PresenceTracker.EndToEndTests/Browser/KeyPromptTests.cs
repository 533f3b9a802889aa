using static Microsoft.Playwright.Assertions;
using static PresenceTracker.EndToEndTests.Browser.PresencePage;

namespace PresenceTracker.EndToEndTests.Browser;

public sealed class KeyPromptTests(Chromium chromium) : HostPageTest(chromium)
{
    [BrowserTheory]
    [InlineData("/", "#people", "bob")]
    [InlineData("/rooms/#topic=lobby", "#presences", "bob")]
    [InlineData("/ticket.html", "presence-status >> nth=1", "Online")]
    public async Task A_key_with_curly_quotes_is_wrong_also_after_a_reload_and_can_be_corrected(string path, string content, string text)
    {
        await StartAsync("--api-key", "secret");
        await Server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("c1"));
        var page = await OpenAsync(path);
        var field = page.Locator("#api-key");

        await EnterAsync(field, "“secret”");
        await Expect(page.GetByText("Wrong key")).ToBeVisibleAsync();
        await page.ReloadAsync();
        await Expect(page.GetByText("Wrong key")).ToBeVisibleAsync();
        await Expect(field).ToBeFocusedAsync();
        await Expect(page.Locator("body")).Not.ToContainTextAsync("Authorization");
        await EnterAsync(field, " secret ");

        await Expect(page.Locator(content)).ToContainTextAsync(text);
        await Expect(field).ToBeHiddenAsync();
    }

    [BrowserTheory]
    [InlineData("secret")]
    [InlineData("sécret-ключ")]
    public async Task The_key_loads_the_room_without_a_name_and_opens_the_admin_page_until_the_user_signs_out(string key)
    {
        await StartAsync("--api-key", key);
        await Server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("c1"));
        var page = await OpenAsync("/");

        await EnterAsync(page.Locator("#api-key"), key);
        await Expect(Row(page, "bob")).ToBeVisibleAsync();
        await page.GetByText("All rooms, users and nodes").ClickAsync();
        await Expect(page.Locator("#rooms")).ToContainTextAsync("lobby");

        await Button(page, "Sign out").ClickAsync();
        await Expect(page.Locator("#api-key")).ToBeFocusedAsync();
        await Expect(page.Locator("#rooms")).ToBeHiddenAsync();
    }
}
