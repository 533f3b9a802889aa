using System.Reflection;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.StaticWebAssets;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Samples;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// The Blazor sample's pages and the JavaScript page of the SignalR tutorial, in Chromium. Both nodes run in this process, so that they can
/// have users and an authorizer.
/// </summary>
public sealed class BlazorChatTests(Chromium chromium) : WebServerTest, IClassFixture<Chromium>
{
    private const string UnsentLines = ".presence-unsent > p";

    private static readonly string Sample = SampleProcess.AssemblyPathOf("BlazorServer");

    private RemoteBrowser Browser => field ??= DisposeAfterTest(new RemoteBrowser(chromium));

    [BrowserFact]
    public async Task A_Blazor_page_and_a_JavaScript_page_chat_across_two_nodes_under_the_access_rules()
    {
        var first = await StartAsync(seed: null);
        var second = await StartAsync(first);
        var ann = await OpenBlazorPageAsync(first);
        var bob = await OpenJavaScriptPageAsync(second, "bob");
        var blocked = await OpenJavaScriptPageAsync(second, "blocked");
        await Assertions.Expect(bob.Locator("#people")).ToContainTextAsync("ann");
        await Assertions.Expect(blocked.Locator("#people")).ToContainTextAsync("blocked");
        await Assertions.Expect(bob.Locator("#people")).ToContainTextAsync("blocked");
        await Assertions.Expect(ann.Locator("li")).ToContainTextAsync(["ann", "bob"]);
        await Task.WhenAll(RecordTypingAsync(ann), bob.HasStateAsync("#typing", "active"), blocked.HasStateAsync("#typing", "active"));

        await SayWithIndicatorAsync(ann, "ann", "<b>hello", watcher: bob);
        await LogShowsAsync(ann, "ann: <b>hello");
        await LogShowsAsync(bob, "ann: <b>hello");
        await Assertions.Expect(ann.Locator("input")).ToBeEmptyAsync();
        await SayWithIndicatorAsync(blocked, "blocked", "psst", watcher: bob);
        await LogShowsAsync(ann, "ann: <b>hello blocked: psst");
        await SayWithIndicatorAsync(bob, "bob", "hi", watcher: ann);
        await LogShowsAsync(ann, "ann: <b>hello blocked: psst bob: hi");

        // Ann has received the text of the blocked user, which followed their typing.
        await ann.WaitForFunctionAsync("() => window.typingHistory.includes('bob is typing')");
        Assert.DoesNotContain("blocked", await ann.EvaluateAsync<string>("window.typingHistory"), StringComparison.Ordinal);

        Browser.LinkOf(ann).Partition();
        await Assertions.Expect(bob.Locator("#people")).Not.ToContainTextAsync("ann");
        await SayAsync(bob, "anyone?");
        await LogShowsAsync(bob, "ann: <b>hello blocked: psst bob: hi bob: anyone?");
        Browser.LinkOf(ann).Heal();
        await Assertions.Expect(bob.Locator("#people")).ToContainTextAsync("ann");
        await LogShowsAsync(ann, "ann: <b>hello blocked: psst bob: hi bob: anyone?");
        await SayAsync(ann, "back");
        await Assertions.Expect(ann.Locator("input")).ToBeEmptyAsync();
        await Assertions.Expect(bob.Locator("#log")).ToContainTextAsync("ann: back");

        await second.Tracker.BanAsync("ann", TimeSpan.FromHours(1), "Spam", "lobby");
        await Assertions.Expect(ann.GetByRole(AriaRole.Alert)).ToHaveCountAsync(2);
        await SayAsync(ann, "spam");
        await Assertions.Expect(ann.GetByRole(AriaRole.Button, new() { Name = "Retry" })).ToBeVisibleAsync();
        await first.Tracker.PublishAsync("lobby", "new_msg", new { text = "the end" }, sender: "server");
        await Assertions.Expect(bob.Locator("#log")).ToContainTextAsync("ann: back server: the end");

        static async Task SayWithIndicatorAsync(IPage page, string user, string text, IPage watcher)
        {
            await page.Locator("input").ClickAsync();
            await RemoteBrowser.TypeAsync(page, text);
            await Assertions.Expect(watcher.Locator("#typing")).ToContainTextAsync($"{user} is typing");
            await page.Keyboard.PressAsync("Enter");
        }
    }

    [BrowserFact]
    public async Task A_prerendered_list_is_never_blank_while_the_page_becomes_interactive()
    {
        var server = await StartAsync(seed: null, new SlowAuthorizer());
        await server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("bob"), new { status = "here" });
        const string RecordBlank = """
            new MutationObserver(() => {
              const isListed = [...document.querySelectorAll("li")].some(row => row.textContent.includes("bob"));
              window.wasBlank ||= window.wasListed && !isListed;
              window.wasListed ||= isListed;
            }).observe(document, { subtree: true, childList: true });
            """;
        var ann = await OpenBlazorPageAsync(server, page => page.AddInitScriptAsync(RecordBlank));
        await Assertions.Expect(ann.Locator("li")).ToContainTextAsync(["ann"]);
        Assert.False(await ann.EvaluateAsync<bool>("() => !!window.wasBlank"));
    }

    [BrowserFact]
    public async Task On_a_slow_link_the_form_neither_repeats_a_message_nor_loses_a_letter()
    {
        var server = await StartAsync(seed: null);
        var ann = await OpenBlazorPageAsync(server);
        await Assertions.Expect(ann.Locator("input")).ToBeEnabledAsync();
        await ann.Locator("input").FocusAsync();
        await ann.Keyboard.TypeAsync("one\n\none\n");
        await RemoteBrowser.TypeAsync(ann, "two three\n");

        await LogShowsAsync(ann, "ann: one ann: one ann: two three");
    }

    [BrowserFact]
    public async Task The_form_shows_a_notice_when_pasted_or_typed_text_does_not_fit()
    {
        var server = await StartAsync(seed: null);
        var ann = await OpenBlazorPageAsync(server);
        await ann.Context.GrantPermissionsAsync(["clipboard-read", "clipboard-write"]);
        await ann.Locator("input").ClickAsync();
        var notice = Assertions.Expect(ann.GetByRole(AriaRole.Alert));

        // An input event of this size would close the circuit.
        await ReplaceByPastingAsync(new string('a', 40_000));
        await notice.ToHaveTextAsync("The text was cut to the limit of 2000 characters.");
        await ReplaceByPastingAsync(new string('b', 2_000));
        await notice.ToHaveCountAsync(0);

        await RemoteBrowser.TypeAsync(ann, "c\n");
        await LogShowsAsync(ann, $"ann: {new string('b', 2_000)}");
        await notice.ToBeVisibleAsync();
        await RemoteBrowser.TypeAsync(ann, "d");
        await notice.ToHaveCountAsync(0);

        async Task ReplaceByPastingAsync(string text)
        {
            await ann.EvaluateAsync("text => navigator.clipboard.writeText(text)", text);
            await ann.Keyboard.PressAsync("Control+A");
            await ann.Keyboard.PressAsync("Control+V");
        }
    }

    [BrowserFact]
    public async Task Lines_that_are_typed_during_a_stall_arrive_once_and_in_order_after_the_reconnect()
    {
        var (server, link, ann) = await OpenChatAsync();
        await using var delivered = await server.Tracker.SubscribeMessagesAsync("lobby");

        link.DropsReplies = true;
        await ann.Keyboard.TypeAsync("one\n");
        await delivered.Messages().FirstAsync(message => message.Name == "new_msg").AsTask().InTime();
        link.DropsRequests = true;
        await ann.Keyboard.TypeAsync("two\nthree\nfo");
        link.Partition();
        link.Heal();

        await LogShowsAsync(ann, "ann: hi ann: one ann: two ann: three");
        await ann.Keyboard.TypeAsync("ur\n");
        await LogShowsAsync(ann, "ann: hi ann: one ann: two ann: three ann: four");
        await Assertions.Expect(ann.Locator(UnsentLines)).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task Enter_under_the_reconnect_overlay_keeps_the_page_and_the_line()
    {
        var (_, link, ann) = await OpenChatAsync();

        link.Partition();
        await Assertions.Expect(ann.GetByText("Rejoining the server")).ToBeVisibleAsync();
        await ann.Keyboard.TypeAsync("one\n");
        link.Heal();

        await LogShowsAsync(ann, "ann: hi ann: one");
    }

    [BrowserFact]
    public async Task Unconfirmed_lines_and_the_draft_survive_a_move_to_another_server_and_belong_to_their_user()
    {
        var (server, link, ann) = await OpenChatAsync();
        link.DropsRequests = true;
        await ann.Keyboard.TypeAsync("<b>one\ntwo\ndraft");
        link.Preferred = (await StartAsync(server)).Url;
        link.Partition();
        link.Heal();
        await Assertions.Expect(ann.Locator("[data-state=unconfirmed] > q")).ToHaveTextAsync(["<b>one", "two"]);

        await ReloadAsAsync("bob");
        await Assertions.Expect(ann.Locator("input")).ToBeEmptyAsync();
        await Assertions.Expect(ann.Locator(UnsentLines)).ToHaveCountAsync(0);

        await ReloadAsAsync("ann");
        await ann.GetByText("Discard").Last.ClickAsync();
        await ann.Locator(UnsentLines).GetByText("Retry").DblClickAsync();
        await ann.Locator("input").PressAsync("Enter");
        await LogShowsAsync(ann, "ann: <b>one ann: draft");
        await Assertions.Expect(ann.Locator(UnsentLines)).ToHaveCountAsync(0);

        async Task ReloadAsAsync(string user)
        {
            await ann.EvaluateAsync($"document.cookie = 'user={user}'");
            await ann.ReloadAsync();
            await Assertions.Expect(ann.Locator("input")).ToBeEnabledAsync();
        }
    }

    [BrowserFact]
    public async Task A_resumed_circuit_keeps_the_lines_and_the_draft_even_if_the_browser_stores_nothing()
    {
        var (_, _, ann) = await OpenChatAsync();
        await ann.EvaluateAsync("() => { Storage.prototype.setItem = () => { throw new DOMException('Full', 'QuotaExceededError'); }; }");

        await ann.EvaluateAsync("() => Blazor.pauseCircuit()");
        await ann.Keyboard.TypeAsync("one\ntw");
        await ann.EvaluateAsync("() => Blazor.resumeCircuit()");

        await Assertions.Expect(ann.Locator(UnsentLines).GetByText("Retry")).ToBeVisibleAsync();
        await ann.Keyboard.TypeAsync("o\n");
        await ann.Locator(UnsentLines).GetByText("Retry").First.ClickAsync();
        await LogShowsAsync(ann, "ann: two ann: one");
    }

    [BrowserFact]
    public async Task A_line_stays_in_the_input_while_50_are_unsent_and_the_form_recovers()
    {
        var (_, link, ann) = await OpenChatAsync();
        link.DropsRequests = true;
        await ann.Keyboard.TypeAsync(Repeat("a\n", 50) + "b\n");
        await Assertions.Expect(ann.Locator("input:invalid")).ToHaveValueAsync("b");
        link.Partition();
        link.Heal();
        await Assertions.Expect(ann.Locator(UnsentLines)).ToHaveCountAsync(0);

        // More lines than the component has receipts.
        await ann.Keyboard.TypeAsync(Repeat("\nc", 20) + "\n");
        await LogShowsAsync(ann, $"ann: hi{Repeat(" ann: a", 50)} ann: b{Repeat(" ann: c", 20)}");

        static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));
    }

    [BrowserFact]
    public async Task A_retry_after_a_reload_has_the_client_ID_of_the_first_attempt()
    {
        var (server, link, ann) = await OpenChatAsync();
        await using var delivered = await server.Tracker.SubscribeMessagesAsync("lobby");
        await using var lines = delivered.Messages().Where(message => message.Name == "new_msg").GetAsyncEnumerator();

        link.DropsReplies = true;
        await SayAsync(ann, "one");
        var first = await NextClientIdAsync();
        await ann.GotoAsync("about:blank");
        link.Partition();
        link.Heal();
        await ann.GotoAsync($"{link.Url}?name=ann");
        await ann.Locator(UnsentLines).GetByText("Retry").ClickAsync();
        await SayAsync(ann, "one");

        Assert.Equal(first, await NextClientIdAsync());
        Assert.NotEqual(first, await NextClientIdAsync());

        async Task<string?> NextClientIdAsync()
        {
            Assert.True(await lines.MoveNextAsync().AsTask().InTime());
            return lines.Current.As<JsonElement>().GetProperty("clientId").GetString();
        }
    }

    [BrowserFact]
    public async Task The_Enter_that_confirms_a_composition_sends_nothing()
    {
        var (_, _, ann) = await OpenChatAsync();
        var keyboard = await ann.Context.NewCDPSessionAsync(ann);

        await keyboard.SendAsync(
            "Input.imeSetComposition",
            new()
            {
                ["text"] = "にほん",
                ["selectionStart"] = 3,
                ["selectionEnd"] = 3,
            }
        );
        await keyboard.SendAsync(
            "Input.dispatchKeyEvent",
            new()
            {
                ["type"] = "keyDown",
                ["key"] = "Enter",
                ["windowsVirtualKeyCode"] = 229,
            }
        );
        await ann.Keyboard.InsertTextAsync("日本");
        await ann.Keyboard.TypeAsync("!\n");

        await LogShowsAsync(ann, "ann: hi ann: 日本!");
    }

    private static async Task SayAsync(IPage page, string text)
    {
        await page.Locator("input").ClickAsync();
        await RemoteBrowser.TypeAsync(page, $"{text}\n");
    }

    private static Task LogShowsAsync(IPage page, string text) => Assertions.Expect(page.Locator("#log")).ToHaveTextAsync(text);

    private static async Task RecordTypingAsync(IPage page)
    {
        await Assertions.Expect(page.Locator("input")).ToBeEnabledAsync();
        await page.EvaluateAsync(
            """
            () => {
              const typing = document.getElementById("typing");
              const textOf = change => [change.oldValue, ...[...change.addedNodes].map(node => node.textContent), typing.textContent];
              window.typingHistory = "";
              new MutationObserver(changes => window.typingHistory += changes.map(textOf))
                .observe(typing, { subtree: true, childList: true, characterDataOldValue: true });
            }
            """
        );
    }

    private static void Map(WebApplication app)
    {
        app.Use(
            (context, next) =>
            {
                Claim[] claims = [new(ClaimTypes.NameIdentifier, context.Request.Cookies["user"]!), new(ClaimTypes.Name, "Same Name")];
                context.User = new(new ClaimsIdentity(claims, "cookie"));
                return next(context);
            }
        );
        app.Configuration[WebHostDefaults.StaticWebAssetsKey] = Path.ChangeExtension(Sample, ".staticwebassets.runtime.json");
        StaticWebAssetsLoader.UseStaticWebAssets(app.Environment, app.Configuration);
        app.UseStaticFiles().UseAntiforgery();

        var javaScriptPage = Example.All.Single(example => example.File == "Chat/wwwroot/index.html").Text;
        app.MapGet("/javascript", () => Results.Content(javaScriptPage, "text/html"));

        // The tests do not reference the sample's assembly.
        var mapComponents = typeof(RazorComponentsEndpointRouteBuilderExtensions)
            .GetMethod(nameof(RazorComponentsEndpointRouteBuilderExtensions.MapRazorComponents))!
            .MakeGenericMethod(Assembly.LoadFrom(Sample).GetType("BlazorServer.Components.App", throwOnError: true)!);
        ((RazorComponentsEndpointConventionBuilder)mapComponents.Invoke(null, [app])!).AddInteractiveServerRenderMode();
    }

    private async Task<HubApp> StartAsync(HubApp? seed, IPresenceAuthorizer? authorizer = null) =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.leave-grace = 0 s",
                seed,
                map: Map,
                authorizer: authorizer ?? new BlockingAuthorizer(),
                add: services =>
                {
                    services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();
                    services.AddDataProtection().UseEphemeralDataProtectionProvider();
                }
            )
        );

    /// <summary>Opens the chat through a link that can fail, and sends "hi".</summary>
    private async Task<(HubApp Server, Balancer Link, IPage Page)> OpenChatAsync()
    {
        var server = await StartAsync(seed: null);
        var ann = await OpenBlazorPageAsync(server);
        await SayAsync(ann, "hi");
        await LogShowsAsync(ann, "ann: hi");
        await Assertions.Expect(ann.Locator(UnsentLines)).ToHaveCountAsync(0);
        return (server, Browser.LinkOf(ann), ann);
    }

    private Task<IPage> OpenBlazorPageAsync(HubApp server, Func<IPage, Task>? prepare = null) =>
        Browser.OpenAsync($"{server.Url}?name=ann", "ann", prepare);

    private Task<IPage> OpenJavaScriptPageAsync(HubApp server, string user) =>
        Browser.OpenAsync($"{server.Url}javascript?name={user}", user);

    private sealed class SlowAuthorizer : OpenAuthorizer
    {
        public override async ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken token
        )
        {
            await Task.Delay(100, token);
            return PresenceAccess.Allowed;
        }
    }

    private sealed class BlockingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
            new(caller.UserId == "ann" ? ["blocked"] : []);
    }
}
