using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

public sealed class ElementLayoutTests(Chromium chromium) : ElementTest(chromium)
{
    private const string Five = """<presence-avatars topic="room"></presence-avatars>""";

    [BrowserFact]
    public async Task Avatars_stay_on_one_line_beside_a_long_text_and_wrap_whole_where_they_cannot_fit()
    {
        const string LinesAndWholeFaces = """
            [...document.querySelectorAll("presence-avatars")].map(({ offsetHeight, shadowRoot }) => [
              Math.round(offsetHeight / 33),
              [...shadowRoot.querySelectorAll("[part=face]")].filter(face => getComputedStyle(face).maskImage === "none").length,
            ]).join(" ")
            """;
        var text = string.Concat(Enumerable.Repeat("A long subject. ", 20));
        await TrackUsersAsync(20);
        var page = await OpenAsync(
            "ann",
            $"""
            <table><tr><td>{text}<td>{Five}</table>
            <div style="display: flex"><p>{text}</p><div>{Five}</div></div>
            <div style="display: flex; align-items: center"><p>{text}</p>{Five}</div>
            <div style="width: 100px">{Five}</div>
            <table><tr><td><presence-avatars topic="room" max="19"></presence-avatars></table>
            """
        );

        await page.WaitForFunctionAsync($"{LinesAndWholeFaces} === '1,0 1,0 1,0 2,1 1,0'");
        await Screenshots.TakeAsync(page, "avatar-layout");
        await page.WaitForFunctionAsync($"{LinesAndWholeFaces} === '1,0 1,0 1,0 2,1 2,1'");
    }

    [BrowserFact]
    public async Task Many_avatars_wrap_in_a_sidebar_instead_of_widening_it()
    {
        await TrackUsersAsync(30);
        var page = await OpenAsync(
            "ann",
            """
            <div style="display: grid; grid-template-columns: 3fr 1fr; width: 800px">
              <p>Ticket</p><aside><presence-avatars topic="room" max="30"></presence-avatars></aside>
            </div>
            """
        );
        await Assertions.Expect(page.Locator("[part=avatar]")).ToHaveCountAsync(30);

        Assert.Equal(200, await page.Locator("aside").EvaluateAsync<int>("sidebar => sidebar.offsetWidth"));
    }

    [BrowserFact]
    public async Task Avatars_are_one_tab_stop_in_which_the_arrow_keys_move_and_the_focus_survives_a_leave()
    {
        await TrackUsersAsync(3);
        var page = await OpenAsync("ann", $"""{Five}<div dir="rtl">{Five}</div>""");
        var avatars = page.Locator("[part=avatar]");
        await Assertions.Expect(avatars).ToHaveCountAsync(6);
        (string Key, int Focused)[] steps = [("Tab", 0), ("ArrowRight", 1), ("Tab", 3), ("ArrowLeft", 4), ("Shift+Tab", 1), ("End", 2)];

        foreach (var (key, focused) in steps)
        {
            await page.Keyboard.PressAsync(key);
            await Assertions.Expect(avatars.Nth(focused)).ToBeFocusedAsync();
        }

        await Tracker.BanAsync("u000002", TimeSpan.FromHours(1));
        await Assertions.Expect(avatars.First).ToBeFocusedAsync();
    }

    [BrowserFact]
    public async Task Avatars_and_status_work_without_the_features_that_the_oldest_browsers_lack()
    {
        const string OldBrowser = """
            <script>
              delete URL.canParse;
              delete Intl.Segmenter;
              delete Element.prototype.ariaLabel;
              for (const name of ["popover", "togglePopover", "showPopover", "hidePopover"]) delete HTMLElement.prototype[name];
              const { replaceSync } = CSSStyleSheet.prototype;
              CSSStyleSheet.prototype.replaceSync = function (css) { replaceSync.call(this, css.replaceAll("round(", "unknown(")); };
            </script>
            """;
        await Task.WhenAll(TrackAsync("bob", new { avatar = "/picture.svg" }), TrackUsersAsync(5));
        var page = await OpenAsync("ann", $"""<div style="translate: 700px 100px">{Five}</div><presence-status user="bob">""", OldBrowser);

        await Assertions.Expect(page.Locator("[part=face]")).ToHaveTextAsync(["", "U0", "U1", "U2", "U3"]);
        await Assertions.Expect(page.Locator("[part~=dot]")).ToBeVisibleAsync();
        await Assertions.Expect(page.Locator("[part=tooltip]")).ToBeHiddenAsync();
        await page.GetByLabel("bob").HoverAsync();
        await Assertions.Expect(page.Locator("[part=tooltip]:visible")).ToHaveTextAsync("bob");
        await page.GetByLabel("1 more").ClickAsync();
        await Assertions.Expect(page.GetByText("User 4")).ToBeInViewportAsync();
        Assert.Empty(Logged);
    }
}
