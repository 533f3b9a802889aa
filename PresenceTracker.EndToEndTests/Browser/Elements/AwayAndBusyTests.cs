using Microsoft.Playwright;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

public sealed class AwayAndBusyTests(Chromium chromium) : ElementTest(chromium)
{
    private const string Status = "presence-status";

    private static string Guide => Example.InGuide("status.md").Single(example => example.Language == "html").Text;

    [BrowserFact]
    public async Task A_user_is_away_if_all_devices_are_idle_and_busy_if_any_is()
    {
        var page = await OpenAsync(
            "ann",
            $$"""
            <presence-avatars topic="room"></presence-avatars>
            <presence-status topic="room" user="bob"></presence-status><presence-status user="bob"></presence-status>
            <script type="module">
              import { configure } from "{{Script}}";
              configure({ strings: { away: "fort", busy: "belegt", withStatus: (label, status) => `${label}: ${status}` } });
            </script>
            """
        );
        (object Device, string Avatar, string Status)[] steps =
        [
            (new { idle = true }, "bob: fort", "fort"),
            (new { idle = false }, "bob", "Online"),
            (new { idle = true, doNotDisturb = true }, "bob: belegt", "belegt"),
        ];

        foreach (var (device, avatar, status) in steps)
        {
            await TrackAsync("bob", device);
            await page.ShowsAvatarsAsync(avatar);
            await Assertions.Expect(page.Locator(Status)).ToHaveTextAsync([status, "Online"]);
        }
    }

    [BrowserFact]
    public async Task The_status_of_the_guide_lists_its_own_user_who_is_away_while_the_tab_is_hidden()
    {
        const string SetVisibility = """
            value => Object.defineProperty(document, "visibilityState", { value, configurable: true })
              .dispatchEvent(new Event("visibilitychange", { bubbles: true }))
            """;
        var status = (await OpenAsync("ann", Guide)).Locator(Status);
        await Assertions.Expect(status).ToHaveTextAsync("Offline");
        var bob = await OpenAsync("bob", Guide);
        await Assertions.Expect(status).ToHaveTextAsync("Online");

        await bob.Clock.InstallAsync();
        await bob.EvaluateAsync(SetVisibility, "hidden");
        await bob.Clock.RunForAsync(10_000);
        await Assertions.Expect(status).ToHaveTextAsync("Away");
        await bob.EvaluateAsync(SetVisibility, "visible");
        await Assertions.Expect(status).ToHaveTextAsync("Online");

        await bob.EvaluateAsync("document.body.replaceChildren()");
        await Assertions.Expect(status).ToContainTextAsync("Last seen");
    }

    [BrowserFact]
    public async Task Idle_is_published_only_with_the_attribute_and_is_ended_by_input_but_not_by_a_swap()
    {
        var page = await OpenAsync(
            "ann",
            """
            <presence-avatars topic="room" join idle-after="1"></presence-avatars><presence-avatars topic="other" join></presence-avatars>
            """
        );
        await page.ShowsAvatarsAsync("ann (Away)", "ann");
        Assert.Contains(Traffic.Sent, frame => frame.Contains("""["other",null,{}]""", StringComparison.Ordinal));
        Traffic.Sent.Clear();
        bool SentActive() => Traffic.Sent.Any(frame => frame.Contains("\"idle\":false", StringComparison.Ordinal));

        await page.EvaluateAsync("document.body.innerHTML += ''; document.querySelector('[idle-after]').meta = { activity: 'editing' }");
        await page.ShowsAvatarsAsync("ann is editing (Away)", "ann");
        Assert.False(SentActive());

        await page.Clock.SetFixedTimeAsync(DateTime.UtcNow);
        await page.Keyboard.PressAsync("a");
        await page.ShowsAvatarsAsync("ann is editing", "ann");
        Assert.True(SentActive());
    }
}
