using Microsoft.Playwright;
using PresenceTracker.Tests.Docs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>The elements of one page together: their connection, states and options.</summary>
public sealed class ElementPageTests(Chromium chromium) : ElementTest(chromium)
{
    private const string Status = "presence-status";
    private const string Typing = "presence-typing";
    private const string Joined = """<presence-avatars topic="room" user="ann" join></presence-avatars>""";

    private static readonly string[] Examples =
    [
        .. Example.In("docs/reference/elements.md").Where(example => example.Language != "csharp").Select(example => example.Text),
    ];

    [BrowserAndNpmFact]
    public async Task All_elements_work_under_a_strict_policy_and_pass_axe()
    {
        const string Policy = "default-src 'self'; style-src 'none'; require-trusted-types-for 'script'";
        var (ann, _) = await OpenWithBusyUserAsync(
            "<h1>Ticket</h1>",
            $"""<meta http-equiv="Content-Security-Policy" content="{Policy}">"""
        );
        await Assertions.Expect(ann.Locator("[part=face]").First).ToHaveCSSAsync("width", "32px");
        Assert.Empty(Logged);

        await ann.PassesAxeAsync();
        await Screenshots.TakeAsync(ann, "elements");
    }

    [BrowserFact]
    public async Task During_an_outage_no_element_shows_a_user_and_none_shows_a_stale_one_afterwards()
    {
        var (ann, bob) = await OpenWithBusyUserAsync(Examples[2], $"<style>{Examples[3]}</style>");
        await Assertions.Expect(ann.Locator("#names")).ToHaveTextAsync("ann, bob");

        Browser.LinkOf(ann).Partition();
        await ann.WaitForFunctionAsync("document.querySelectorAll(':state(disconnected)').length === 5");
        await Assertions.Expect(ann.Locator("[role=img], [part=text]:not(:empty)")).ToHaveCountAsync(0);
        await bob.EvaluateAsync("document.body.replaceChildren()");
        await Expect.UntilAsync(() => !Tracker.IsOnline("bob"), "Bob to leave");
        await ann.EvaluateAsync("keys = []; addEventListener('presence-change', e => keys.push(...e.detail.users.map(user => user.key)))");
        Browser.LinkOf(ann).Heal();

        await ann.ShowsAvatarsAsync("ann", "ann");
        await Assertions.Expect(ann.Locator(Status)).ToContainTextAsync("Last seen");
        Assert.Equal(["ann"], (await ann.EvaluateAsync<string[]>("keys")).Distinct());
    }

    [BrowserFact]
    public async Task Typing_omits_the_users_own_tabs_and_uses_the_pages_language()
    {
        var ann = await OpenAsync("ann", $"""<div lang="de">{Examples[0]}</div>{Examples[1]}""");
        await Task.WhenAll(TrackAsync("bob", topic: "ticket:7"), TrackAsync("cat", topic: "ticket:7"));
        await ann.HasStateAsync(Typing, "active");

        foreach (var sender in (string[])["ann", "bob", "cat"])
            await Tracker.PublishAsync("ticket:7", "typing", 1, sender: sender);

        await Assertions.Expect(ann.GetByRole(AriaRole.Status)).ToHaveTextAsync("bob und cat schreiben");
        await Assertions.Expect(ann.GetByRole(AriaRole.Status)).ToBeEmptyAsync();
    }

    [BrowserFact]
    public async Task A_rejected_or_invalid_element_reports_why_and_affects_no_other()
    {
        (string Tag, string Attributes, string State, string Error)[] cases =
        [
            (Avatars, "topic=secret join", "rejected", "Members only."),
            (Avatars, "topic=secret", "rejected", "does not allow listing the topic \"secret\""),
            (Avatars, "topic=presence:bans", "rejected", "presence:bans"),
            (Status, "user=secret", "rejected", "Friends only."),
            (Avatars, "", "invalid", "Missing attribute topic on <presence-avatars>."),
            (Avatars, "topic=room max=many", "invalid", "Expected an integer from 1 to 100."),
            (Avatars, "topic=room join=no", "invalid", "Invalid attribute join=\"no\""),
            (Avatars, "topic=room join meta={name:1}", "invalid", "Expected a JSON object"),
            (Status, "user=bob max=3", "invalid", "does not support the attribute max"),
            (Status, "user=bob join", "invalid", "Missing attribute topic on <presence-status>."),
            (Status, "user=bob topic=secret", "rejected", "Members only."),
            (Status, "user=secret topic=room", "active", ""),
            (Avatars, "topic=room join idle-after=5m", "invalid", "Expected whole seconds from 1 to 86400."),
            (Avatars, "topic=room idle-after=300", "active", ""),
            (Avatars, "topic=room join=False max=' 3 '", "active", ""),
            (Status, "user=bob", "active", ""),
            (Typing, "topic=room for=nothing", "active", ""),
        ];

        var page = await OpenAsync("ann", string.Concat(cases.Select(each => $"<{each.Tag} {each.Attributes}></{each.Tag}>")));

        foreach (var (index, (_, _, state, error)) in cases.Index())
            await page.HasStateAsync($"main > :nth-child({index + 1})", state, error);
        await Task.WhenAll(cases.Where(each => each.State == "invalid").Select(each => LogsAsync(each.Error)));
        await LogsAsync("Invalid attribute for=\"nothing\"");
        await LogsAsync("has no effect without join");
        await LogsAsync("does not allow listing the topic \"secret\". Check that the user is signed in");
        Assert.False(Tracker.IsOnline("ann"));
    }

    [BrowserFact]
    public async Task A_swap_and_a_second_copy_of_the_script_cause_no_leave_and_no_empty_frame()
    {
        const string Swap = """
            async html => {
              document.body.innerHTML = "";
              await new Promise(resolve => setTimeout(resolve));
              document.body.innerHTML = html;
              await new Promise(requestAnimationFrame);
              return document.body.firstChild.count;
            }
            """;
        var page = await OpenAsync("ann", Joined.Replace("join", """join meta='{"activity":"editing"}'"""));
        await page.ShowsAvatarsAsync("ann is editing");
        await page.EvaluateAsync($$"""import("{{Script}}?v=2").then(copy => copy.configure({ strings: { activity: () => "busy" } }))""");
        await page.ShowsAvatarsAsync("busy");

        Assert.Equal(1, await page.EvaluateAsync<int>(Swap, $"{Joined}<presence-avatars topic=room>"));

        await page.ShowsAvatarsAsync("ann", "ann");
        Assert.Equal((1, 0), (Traffic.Sockets, Traffic.CallsOf("Leave")));
    }

    [BrowserFact]
    public async Task A_swap_keeps_cursors_and_typing_and_removing_join_hides_a_cursor()
    {
        const string Swap = """
            async main => {
              const counts = () => [...main.children].flatMap(element => element.count ?? []).join();
              const before = counts();
              main.innerHTML = main.innerHTML;
              await new Promise(requestAnimationFrame);
              return [before, counts()];
            }
            """;
        var (ann, bob) = await OpenWithBusyUserAsync("", "");

        Assert.Single((await ann.Locator("main").EvaluateAsync<string[]>(Swap)).Distinct());

        await using var messages = await Tracker.SubscribeMessagesAsync("ticket:7");
        await bob.EvaluateAsync("document.querySelector('presence-cursors').join = false");
        await messages.Messages().FirstAsync(message => message.Payload.Span.SequenceEqual("null"u8)).AsTask().InTime();
        await Assertions.Expect(ann.Locator("[part=cursor]")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_new_status_does_not_report_the_rejection_of_another()
    {
        const string FirstState = """
            user => new Promise(resolve => document.body.appendChild(Object.assign(document.createElement("presence-status"), { user }))
              .addEventListener("presence-change", event => resolve(event.detail.state)))
            """;
        var page = await OpenAsync("ann", "<presence-status user=secret></presence-status>");
        await page.HasStateAsync(Status, "rejected");

        Assert.Equal("active", await page.EvaluateAsync<string>(FirstState, "bob").InTime());
    }

    [BrowserFact]
    public async Task A_new_viewer_replaces_the_user_of_an_element_that_was_not_swapped()
    {
        var page = await OpenAsync("ann", $"{Joined}<presence-status user=cat viewer=ann></presence-status>");
        await page.ShowsAvatarsAsync("ann");

        await page.EvaluateAsync("document.cookie = 'user=bob; path=/'; document.querySelector('presence-status').viewer = 'bob'");
        await page.ShowsAvatarsAsync("bob");
        await page.Locator(Avatars).EvaluateAsync("element => { element.nextSibling.remove(); element.meta = { activity: 'editing' }; }");

        await page.ShowsAvatarsAsync("bob is editing");
    }

    [BrowserFact]
    public Task A_changed_user_connects_with_the_new_cookie() => ChangesUserAsync(head: "");

    [BrowserFact]
    public Task A_changed_user_reconnects_the_pages_own_client() =>
        ChangesUserAsync(
            $$"""
            <script type="module">
              import { configure, PresenceClient } from "{{Script}}";
              configure({ client: new PresenceClient("/hubs/presence") });
            </script>
            """
        );

    [BrowserFact]
    public async Task A_page_of_another_origin_joins_a_standalone_server_below_a_path_base_with_a_token()
    {
        var page = await OpenAsync("guest", "");
        await using var host = await HostNode.StartAsync(
            "--jwt-secret",
            TestJwts.Secret,
            "--jwt-topics",
            "room:*",
            "--path-base",
            "/live",
            "--allowed-origins",
            $"{Browser.LinkOf(page).Url}"
        );
        await page.RouteAsync("**/presence-token", route => route.FulfillAsync(new() { Body = TestJwts.Hs256() }));
        var html = Example.InGuide("any-backend.md").Single(example => example.Language == "html").Text;

        await page.EvaluateAsync(
            "html => document.body.append(document.createRange().createContextualFragment(html))",
            html.Replace("http://127.0.0.1:5000/", $"{host.Url}live/")
        );

        await page.ShowsAvatarsAsync("ann");
        await page.CloseAsync();
    }

    private async Task ChangesUserAsync(string head)
    {
        var page = await OpenAsync("ann", Joined, head);
        await page.ShowsAvatarsAsync("ann");

        await page.EvaluateAsync("document.cookie = 'user=bob; path=/'; document.querySelector('presence-avatars').user = 'bob'");

        await page.ShowsAvatarsAsync("bob");
        Assert.Equal(2, Traffic.Sockets);
        Assert.Empty(Logged);
    }

    /// <summary>Opens the reference's first example twice, and waits until Ann sees Bob in all four elements.</summary>
    private async Task<(IPage Ann, IPage Bob)> OpenWithBusyUserAsync(string before, string head)
    {
        var (ann, bob) = (await OpenAsync("ann", before + Examples[0], head), await OpenAsync("bob", Examples[0]));
        await Task.WhenAll(ann.HasStateAsync(Typing, "active"), bob.HasStateAsync(Typing, "active"));
        await bob.HoverAsync("presence-cursors");
        await Assertions.Expect(ann.GetByRole(AriaRole.Img, new() { Name = "bob" })).ToHaveCountAsync(2);
        await Assertions.Expect(ann.Locator(Status)).ToHaveTextAsync("Online");
        await bob.FillAsync("input", "hi");
        await Assertions.Expect(ann.GetByRole(AriaRole.Status)).ToHaveTextAsync("bob is typing");
        return (ann, bob);
    }
}
