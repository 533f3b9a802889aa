using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Infrastructure;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Blazor;

/// <summary>What the components keep in Blazor's persistent state: when a prerendered page starts, and when a circuit is paused.</summary>
public sealed class PageStateTests : WebServerTest
{
    private const string Snapshot = "list(bob:1)keys(bob:1)page(bob:1 of 1)counts(1 bob:1)seen(bob=True)";

    private readonly GatedAuthorizer _authorizer = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Prerendered_components_keep_their_data_until_the_live_data_arrives(bool isBrowser)
    {
        var app = await StartAsync();
        var state = await PrerenderAsync(app, isBrowser ? RenderMode.InteractiveWebAssembly : RenderMode.InteractiveServer);
        await app.Tracker.TrackAsync(Room, "cat", Owner.Connection("cat"), new Level(2));
        var answers = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _authorizer.Gate = answers.Task;

        var page = await OpenAsync(isBrowser ? DisposeAfterTest(InteractivePage.BrowserServices(app, "ann")) : CircuitOf(app), state);
        var rendering = page.RenderAsync(new AllComponents());

        Assert.Equal(Snapshot, await page.HtmlAsync());
        answers.SetResult();
        await rendering.InTime();
        await page.ShowsOnlyAsync("list(bob:1,cat:2)keys(bob:1,cat:2)page(bob:1,cat:2 of 2)counts(2 bob:1)seen(bob=True)");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Prerendered_data_disappears_when_the_user_is_rejected(bool isBrowser)
    {
        var app = await StartAsync();
        var state = await PrerenderAsync(app, isBrowser ? RenderMode.InteractiveWebAssembly : RenderMode.InteractiveServer);
        _authorizer.Answer = PresenceAccess.Refused("Members only.");

        var page = await OpenAsync(isBrowser ? DisposeAfterTest(InteractivePage.BrowserServices(app, "ann")) : CircuitOf(app), state);
        await page.RenderAsync(new AllComponents());

        await page.WaitForHtmlAsync("no user", html => !html.Contains("bob", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_state_of_a_circuit_has_no_data()
    {
        var app = await StartAsync();

        Assert.InRange(Assert.Single((await PrerenderAsync(app, RenderMode.InteractiveServer)).Values).Value.Length, 1, 64);
    }

    [Fact]
    public async Task A_page_carries_no_presences_unless_the_application_opts_in() =>
        Assert.Empty((await PrerenderAsync(await StartAsync(persists: false), RenderMode.InteractiveWebAssembly)).Values);

    [Theory]
    [InlineData(true, null, "Bob Ray")]
    [InlineData(true, false, "bob")]
    [InlineData(false, null, "bob")]
    [InlineData(false, true, "Bob Ray")]
    public async Task A_default_list_in_the_browser_shows_names_as_the_server_does(bool usesNames, bool? showNames, string shown)
    {
        var app = await StartAsync(persists: false, configure: usesNames ? options => options.UseUserName(_ => "Ann") : null);
        await app.Tracker.UpdateAsync(Room, "bob", Owner.Connection("bob"), new { name = "Bob Ray" });
        var (request, state) = (CircuitOf(app), new PageState(RenderMode.InteractiveWebAssembly));
        await using var prerendered = new PrerenderedPage(request);
        await prerendered.RenderAsync(new DefaultView(showNames));
        await prerendered.ShowsAsync($"<li>{shown}</li>");
        await request.GetRequiredService<ComponentStatePersistenceManager>().PersistStateAsync(state, prerendered);

        var page = await OpenAsync(DisposeAfterTest(InteractivePage.BrowserServices(app, "ann")), state);
        await page.RenderAsync(new DefaultView(showNames));

        await page.ShowsAsync($"<li>{shown}</li>");
    }

    [Fact]
    public async Task A_resumed_circuit_reports_missed_messages()
    {
        var app = await StartAsync();
        var (state, paused) = (new PageState(RenderMode.InteractiveServer), CircuitOf(app));
        var chat = new ChatPage { Joins = false, OnSubscribed = () => app.Tracker.PublishAsync(Room, "new_msg", "loaded") };
        var page = await OpenAsync(paused, state);
        await page.RenderAsync(chat);
        await page.ShowsOnlyAsync("typing()chat(:loaded)");
        await paused.GetRequiredService<ComponentStatePersistenceManager>().PersistStateAsync(state, page);

        var resumed = await OpenAsync(CircuitOf(app), state);
        await resumed.RenderAsync(new ChatPage { Joins = false, OnSubscribed = chat.OnSubscribed });

        await resumed.ShowsOnlyAsync("typing()chat(missed,:loaded)");
    }

    private async Task<HubApp> StartAsync(bool persists = true, Action<PresenceHubOptions>? configure = null)
    {
        var app = await HubApp.StartAsync(authorizer: _authorizer, map: HubApp.SignInByQuery, configure: configure, add: services =>
        {
            var blazor = services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();
            if (persists)
                blazor.PersistPrerenderedPresences();
        });
        await DisposeAfterTest(app).Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"), new Level(1));
        return app;
    }

    private IServiceProvider CircuitOf(HubApp app) => DisposeAfterTest(new BlazorPage(app.Services, "ann")).Services;

    private async Task<PageState> PrerenderAsync(HubApp app, IComponentRenderMode target)
    {
        var (request, state) = (CircuitOf(app), new PageState(target));
        await using var page = new PrerenderedPage(request);
        await page.RenderAsync(new AllComponents());
        Assert.Equal(Snapshot, await page.HtmlAsync());
        await request.GetRequiredService<ComponentStatePersistenceManager>().PersistStateAsync(state, page);
        return state;
    }

    private async Task<InteractivePage> OpenAsync(IServiceProvider services, PageState state)
    {
        await services.GetRequiredService<ComponentStatePersistenceManager>().RestoreStateAsync(state);
        return DisposeAfterTest(new InteractivePage(services));
    }

    private sealed record Level(int Value);

    private sealed class PrerenderedPage(IServiceProvider services) : InteractivePage(services)
    {
        protected override RendererInfo RendererInfo { get; } = new("Static", isInteractive: false);
    }

    private sealed class PageState(IComponentRenderMode target) : IPersistentComponentStateStore
    {
        public Dictionary<string, byte[]> Values { get; private set; } = [];

        public bool SupportsRenderMode(IComponentRenderMode renderMode) => renderMode == target;

        public Task<IDictionary<string, byte[]>> GetPersistedStateAsync() => Task.FromResult<IDictionary<string, byte[]>>(Values);

        public Task PersistStateAsync(IReadOnlyDictionary<string, byte[]> state) => Task.FromResult(Values = new(state));
    }

    private sealed class DefaultView(bool? showNames) : ComponentBase
    {
        protected override void BuildRenderTree(RenderTreeBuilder builder) =>
            builder.AddContent(
                0,
                ChatPage.Component<PresenceView>(_ => { }, ("Topic", Room), ("WatchOnly", true), ("ShowNames", showNames))
            );
    }

    private sealed class AllComponents : ComponentBase
    {
        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            string[] keys = ["bob", "cat"];
            Add<PresenceView, IReadOnlyCollection<ListedKey>>(users => $"list({Describe(users)})", ("Topic", Room), ("WatchOnly", true));
            Add<PresenceKeysView, IReadOnlyDictionary<string, ListedKey>>(
                users => $"keys({Describe(users.Values)})",
                ("Topic", Room),
                ("Keys", keys)
            );
            Add<PresencePageView, ListedPage>(page => $"page({Describe(page.Users)} of {page.Total})", ("Topic", Room));
            Add<PresenceCountsView, IReadOnlyDictionary<string, RoomCount>>(
                counts => $"counts({string.Concat(counts.Values.Select(count => $"{count.Keys} {Describe(count.Users)}"))})",
                ("Topics", new[] { Room }),
                ("Preview", 1)
            );
            Add<PresenceLastSeenView, IReadOnlyDictionary<string, LastSeenStatus>>(
                users => $"seen({string.Concat(users.Select(user => $"{user.Key}={user.Value.IsOnline}"))})",
                ("Keys", keys[..1])
            );

            void Add<TComponent, TData>(Func<TData, string> describe, params (string, object?)[] parameters)
                where TComponent : IComponent
            {
                RenderFragment<TData> template = data => ChatPage.Text(describe(data));
                builder.AddContent(0, ChatPage.Component<TComponent>(_ => { }, [.. parameters, ("ChildContent", template)]));
            }
        }

        private static string Describe(IEnumerable<ListedKey> users) =>
            string.Join(',', users.Select(user => $"{user.Key}:{user.Metas[0].As<Level>().Value}"));
    }

    private sealed class GatedAuthorizer : OpenAuthorizer
    {
        public Task Gate { get; set; } = Task.CompletedTask;

        public PresenceAccess Answer { get; set; } = PresenceAccess.Allowed;

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken _) => AnswerAsync();

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken _
        ) => AnswerAsync();

        private async ValueTask<PresenceAccess> AnswerAsync()
        {
            await Gate;
            return Answer;
        }
    }
}
