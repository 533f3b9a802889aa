using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Blazor;

/// <summary>The keys, page and counts components and <see cref="TrackPresence"/>, on a page of the user ann.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class ViewComponentTests : WebServerTest
{
    private const string WithEveryone = "keys(bob=1) page(ann=0,bob=1 of 3) counts(3)";
    private const string WithoutBob = "keys() page(ann=0,cat=2 of 2) counts(2)";
    private const string Alert = """<p class="presence-removed" role="alert">Members only.</p>""";

    private readonly ChangingAuthorizer _authorizer = new();
    private readonly Sidebar _sidebar = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_components_follow_their_parameters_and_leave_when_they_are_removed(bool isBrowser)
    {
        var (app, page) = await OpenAsync(isBrowser);

        await _sidebar.SetAsync(new(Group: "2", Preview: 2));
        await page.ShowsOnlyAsync("keys(bob=1) page(cat=2 of 1) counts(3)ann=0,bob=1");
        await _sidebar.SetAsync(new(Prefix: "b"));
        await page.ShowsAsync("no sort field is set");
        await _sidebar.SetAsync(new(Friend: "ann", Offset: 2, Level: 7));
        await page.ShowsOnlyAsync("keys(ann=7) page(cat=2 of 3) counts(3)");
        await app.Tracker.UntrackKeyAsync(Room, "cat");
        await page.ShowsOnlyAsync("keys(ann=7) page( of 2) counts(2)");
        await _sidebar.SetAsync(new(Offset: -1));
        await page.ShowsAsync("Invalid offset -1.");
        await _sidebar.SetAsync(new(Topic: "other"));
        await page.ShowsOnlyAsync("keys() page(ann=0 of 1) counts(1)");

        await _sidebar.SetAsync(null);
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "ann to leave both topics");
        await _sidebar.SetAsync(new());
        await page.ShowsOnlyAsync("keys(bob=1) page(ann=0,bob=1 of 2) counts(2)");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_components_show_the_reason_while_access_is_denied_and_then_recover(bool isBrowser)
    {
        var (app, page) = await OpenAsync(isBrowser);

        _authorizer.IsDenied = true;
        await app.Tracker.ReauthorizeAsync("ann");
        await page.ShowsOnlyAsync($"{Alert}{Alert}{Alert}counts()");

        _authorizer.IsDenied = false;
        await app.Tracker.ReauthorizeAsync("ann");
        await page.ShowsOnlyAsync(WithEveryone);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Hidden_keys_disappear_and_no_view_shows_data_while_they_cannot_be_loaded(bool isBrowser)
    {
        var (app, page) = await OpenAsync(isBrowser);

        await SetHiddenKeysAsync(["bob"]);
        await page.ShowsOnlyAsync(WithoutBob);
        await SetHiddenKeysAsync(null);
        await page.WaitForHtmlAsync("no template", html => !html.Contains('(', StringComparison.Ordinal));
        await SetHiddenKeysAsync([]);
        await page.ShowsOnlyAsync(WithEveryone);

        async Task SetHiddenKeysAsync(string[]? keys)
        {
            _authorizer.HiddenKeys = keys;
            await app.Tracker.ReauthorizeAsync("ann");
        }
    }

    [Fact]
    public async Task On_the_server_a_kicked_user_stays_out_while_the_views_reopen()
    {
        var (app, page) = await OpenAsync(isBrowser: false);

        await app.Tracker.DisconnectAsync("ann", "Members only.");

        await page.ShowsOnlyAsync($"{Alert}keys(bob=1) page(bob=1,cat=2 of 2) counts(2)");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task All_four_components_show_that_a_newer_login_has_replaced_the_page(bool isBrowser)
    {
        var (app, page) = await OpenAsync(isBrowser, sessionsMax: 1);
        var newer = DisposeAfterTest(new BlazorPage(app.Services, "ann"));

        await newer.ConnectAsync();
        await newer.Presence.JoinAsync(Room);

        await page.WaitForHtmlAsync("four alerts and no template", html =>
            html.AsSpan().Count("logged in somewhere else") == 4 && !html.Contains('(', StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Static_rendering_applies_authorization_and_hidden_keys_and_joins_nothing()
    {
        var app = await StartServerAsync();

        _authorizer.HiddenKeys = ["cat"];
        Assert.Equal("keys(bob=1) page(bob=1 of 1) counts(1)", await RenderAsync());
        _authorizer.IsDenied = true;
        Assert.Equal($"{Alert}{Alert}counts()", await RenderAsync());

        async Task<string> RenderAsync()
        {
            await using var request = new BlazorPage(app.Services, "ann");
            await using var renderer = new HtmlRenderer(request.Services, NullLoggerFactory.Instance);
            return await renderer.Dispatcher.InvokeAsync(async () => (await renderer.RenderComponentAsync<Sidebar>()).ToHtmlString());
        }
    }

    private async Task<HubApp> StartServerAsync(int? sessionsMax = null)
    {
        var app = await HubApp.StartAsync(
            "presence.leave-grace = 0 s",
            add: services => services.AddServerSideBlazor().AddPresence(),
            map: HubApp.SignInByQuery,
            configure: options =>
            {
                options.CountInterval = TimeSpan.FromMilliseconds(20);
                options.GroupBy = "level";
                if (sessionsMax is not null)
                    (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (sessionsMax, ConnectionsPerKeyPolicy.CloseOldest);
            },
            authorizer: _authorizer
        );
        DisposeAfterTest(app);
        await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"), new Player(1));
        await app.Tracker.TrackAsync(Room, "cat", Owner.Connection("cat"), new Player(2));
        return app;
    }

    private async Task<(HubApp App, InteractivePage Page)> OpenAsync(bool isBrowser, int? sessionsMax = null)
    {
        var app = await StartServerAsync(sessionsMax);
        var circuit = isBrowser ? null : DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await (circuit?.ConnectAsync() ?? Task.CompletedTask);
        var page = DisposeAfterTest(
            new InteractivePage(circuit?.Services ?? DisposeAfterTest(InteractivePage.BrowserServices(app, "ann")))
        );
        await page.RenderAsync(_sidebar);
        await page.ShowsOnlyAsync(WithEveryone);
        return (app, page);
    }

    private sealed record Player(int Level);

    private sealed record SidebarState(
        string Topic = Room,
        string Friend = "bob",
        int Offset = 0,
        int Level = 0,
        string Prefix = "",
        string Group = "",
        int Preview = 0
    );

    private sealed class ChangingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        public bool IsDenied { get; set; }

        /// <summary>Null makes the lookup fail.</summary>
        public string[]? HiddenKeys { get; set; } = [];

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => MayListAsync(caller, topic, cancellationToken);

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(IsDenied || caller.UserId != "ann" ? PresenceAccess.Refused("Members only.") : PresenceAccess.Allowed);

        public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
            new(HiddenKeys ?? throw new IOException("The database is unreachable."));
    }

    private sealed class Sidebar : ComponentBase
    {
        private SidebarState? _state = new();

        /// <param name="state">Null removes all components.</param>
        public Task SetAsync(SidebarState? state) =>
            InvokeAsync(() =>
            {
                _state = state;
                StateHasChanged();
            });

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            if (_state is not var (topic, friend, offset, level, prefix, group, preview))
                return;

            var keys = Text<IReadOnlyDictionary<string, ListedKey>>(users => $"keys({Describe(users.Values)}) ");
            var page = Text<ListedPage>(members => $"page({Describe(members.Users)} of {members.Total}) ");
            var counts = Text<IReadOnlyDictionary<string, RoomCount>>(rooms =>
                $"counts({rooms.GetValueOrDefault(topic)?.Keys}){Describe(rooms.Values.SelectMany(room => room.Users))}"
            );
            builder.AddContent(0, Component<TrackPresence>(("Topic", topic), ("Meta", new Player(level))));
            builder.AddContent(1, Component<PresenceKeysView>(("Topic", topic), ("Keys", new[] { friend }), ("ChildContent", keys)));
            builder.AddContent(
                2,
                Component<PresencePageView>(
                    ("Topic", topic),
                    ("Offset", offset),
                    ("Limit", 2),
                    ("Prefix", prefix),
                    ("Group", group),
                    ("ChildContent", page)
                )
            );
            builder.AddContent(
                3,
                Component<PresenceCountsView>(("Topics", new[] { topic }), ("Preview", preview), ("ChildContent", counts))
            );
        }

        private static string Describe(IEnumerable<ListedKey> users) =>
            string.Join(',', users.Select(user => $"{user.Key}={user.Metas[0].As<Player>().Level}"));

        private static RenderFragment<T> Text<T>(Func<T, string> format) => value => builder => builder.AddContent(0, format(value));

        private static RenderFragment Component<T>(params (string Name, object Value)[] parameters)
            where T : IComponent =>
            builder =>
            {
                builder.OpenComponent<T>(0);
                foreach (var (name, value) in parameters)
                    builder.AddComponentParameter(1, name, value);
                builder.CloseComponent();
            };
    }
}
