using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Cluster.Network;
using PresenceTracker.Tests.SignalR.Access;
using PresenceTracker.Tests.SignalR.Views;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

[Trait(Suite.Name, Suite.Slow)]
public sealed class HiddenUserHistoryTests : WebServerTest
{
    // The prefix lets Supabase clients join too.
    private const string Lobby = "realtime:lobby";

    // Sorts first, so that it would shift every page.
    private const string Hidden = "adam-hidden";

    // The local preset detects failures sooner.
    private const string Settings = "presence { membership.preset = local, leave-grace = 0 s }\n";

    [Fact]
    public async Task A_viewer_gets_the_same_data_with_and_without_a_hidden_user_across_a_partition_and_the_loss_of_a_node()
    {
        List<TwoNodes> clusters = [];
        foreach (var absence in Enum.GetValues<Absence>())
            clusters.Add(await StartClusterAsync(absence));

        var results = await Task.WhenAll(clusters.Select(RunHistoryAsync));

        Assert.Equal(results[(int)Absence.NeverConnects], results[(int)Absence.Blocked]);
        Assert.Equal(results[(int)Absence.NeverConnects], results[(int)Absence.Invisible]);
    }

    [Theory]
    [InlineData(Absence.Blocked)]
    [InlineData(Absence.Invisible)]
    public async Task Hiding_and_revealing_a_user_is_an_ordinary_leave_and_join_on_every_endpoint(Absence absence)
    {
        var authorizer = new HidingAuthorizer();
        var app = await StartNodeAsync(authorizer);
        var viewer = await OpenViewerAsync(app, authorizer);
        var user = await ConnectAsync(app, Hidden);
        await user.JoinAsync(Lobby, Hidden, new { status = "here" });
        await viewer.ShowsAsync($"{Hidden}=here");

        Conceal(authorizer, absence);
        await ReauthorizeAsync();
        await viewer.ShowsAsync();
        await user.CallAsync("Update", Lobby, new { status = "busy" });
        authorizer.Hide().InvisibleKey = null;
        await ReauthorizeAsync();

        await viewer.ShowsAsync($"{Hidden}=busy");
        Assert.Empty(viewer.RedundantFrames);
        Assert.Single(FramesOf("/api/events"), frame => frame.Contains("\"reason\":\"untracked\"", StringComparison.Ordinal));
        foreach (var name in (string[])["Watch", "WatchPresenceKeys", "Phoenix", "Supabase", "AddPresence callbacks"])
            Assert.Single(FramesOf(name), frame => frame.Contains("_state ", StringComparison.Ordinal));

        Task ReauthorizeAsync() => app.Tracker.ReauthorizeAsync(absence == Absence.Blocked ? Viewer.UserId : Hidden);

        IEnumerable<string> FramesOf(string name) => viewer.Screens.Single(screen => screen.Name == name).Frames;
    }

    [Theory]
    [InlineData(Absence.Blocked)]
    [InlineData(Absence.Invisible)]
    public async Task A_hidden_user_affects_no_search_group_anchor_or_preview(Absence absence)
    {
        var authorizer = new HidingAuthorizer();
        Conceal(authorizer, absence);
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                Settings,
                authorizer: authorizer,
                add: HubApp.AllowHttpSearch,
                map: HubApp.SignInByQuery,
                configure: options =>
                {
                    (options.SortBy, options.GroupBy) = ("name", "role");
                    (options.CountInterval, options.UpdateInterval) = (TimeSpan.FromMilliseconds(10), TimeSpan.Zero);
                }
            )
        );
        var user = DisposeAfterTest(await HubViewClient.ConnectAsync(app, Hidden)).Connection;
        var viewer = DisposeAfterTest(await HubViewClient.ConnectAsync(app, Viewer.UserId));
        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("ann"), new { name = "Ann", role = "agent" });
        await user.InvokeAsync("Join", Room, Hidden, new { name = "Adam", role = "agent" }).InTime();
        (string Query, string Content)[] views =
        [
            ("""{"topic":"room:1","limit":1,"prefix":"a"}""", "ann of 1 agent:1"),
            ("""{"topic":"room:1","limit":1,"prefix":"ad"}""", " of 0"),
            ("""{"topic":"room:1","limit":1,"search":"a"}""", "ann of 1 agent:1"),
            ("""{"topic":"room:1","limit":1,"search":"ad"}""", " of 0"),
            ("""{"topic":"room:1","limit":1,"group":"agent"}""", "ann of 1 agent:1"),
            ("""{"topic":"room:1","limit":1,"group":"admin"}""", " of 0 agent:1"),
            ("""{"topic":"room:1","limit":1,"anchor":"ann"}""", "ann of 1 agent:1"),
            ("""{"topics":["room:1"],"preview":1}""", "room:1=1/1[ann]"),
        ];
        foreach (var (query, _) in views)
            await viewer.OpenAsync(query, JsonNode.Parse(query)!);
        var marker = await viewer.OpenAsync("marker", new { topics = new[] { "marker" }, preview = 1 });

        foreach (var (step, (name, role)) in new[] { ("Zed", "agent"), ("Adam", "admin"), ("Abe", "agent") }.Index())
        {
            await user.InvokeAsync("Update", Room, new { name, role }).InTime();

            // Lets a count interval pass.
            await app.Tracker.TrackAsync("marker", "key", Owner.Connection(name));
            await marker.UntilAsync($"marker=1/{step + 1}[key]");
        }

        Assert.All(views, view => Assert.Equal((view.Content, 1), (viewer[view.Query].Describe(), viewer[view.Query].Frames.Count)));
        using var response = await app.Http.GetAsync(
            WebServer.PathOf(Room, $"presences?limit=5&prefix=a&group=agent&user={Viewer.UserId}")
        );
        Assert.Equal(["1"], response.Headers.GetValues("X-Total-Count"));
    }

    private static void Conceal(HidingAuthorizer authorizer, Absence absence) =>
        authorizer.Hide(absence == Absence.Blocked ? [Hidden] : []).InvisibleKey = absence == Absence.Invisible ? Hidden : null;

    /// <summary>
    /// A visible change on the same node follows each action of the hidden user, so the viewer would have received that action by then.
    /// </summary>
    /// <returns>The viewer's final data on each endpoint.</returns>
    private static async Task<string[]> RunHistoryAsync(TwoNodes cluster)
    {
        var (viewer, local, remote) = (cluster.Viewer, cluster.Local, cluster.Remote);
        await SetStatusesAsync("here");
        await HiddenUserCallsAsync("Update", Lobby, new { status = "busy" });
        await HiddenUserCallsAsync("Join", $"dm:{Hidden}", Hidden, null);
        await SetStatusesAsync("away");
        await HiddenUserCallsAsync("Leave", Lobby);
        await HiddenUserCallsAsync("Leave", $"dm:{Hidden}");
        await SetStatusesAsync("idle");
        Assert.Null(await viewer.SecondsSinceSeenAsync(Hidden));
        await HiddenUserCallsAsync("Join", Lobby, Hidden, null);
        await SetStatusesAsync("here");
        Assert.Empty(viewer.RedundantFrames);

        cluster.Partition();
        await viewer.ShowsAsync("bob=here");
        await HiddenUserCallsAsync("Update", Lobby, new { status = "partitioned" });
        cluster.Heal();
        await SetStatusesAsync("back");

        // For the local node, this is a crash: the other node vanishes without leaving the cluster.
        cluster.Partition();
        await viewer.ShowsAsync("bob=back");
        viewer.AssertNoFrameContains(Hidden);
        return
        [
            .. viewer.Screens.Select(screen => $"{screen.Name}: {screen.Text}"),
            $"last seen: {await viewer.SecondsSinceSeenAsync(Hidden)}",
            (await viewer.GetAsync($"/api/keys/{Hidden}")).ToJsonString(),
            (await viewer.GetAsync($"/api/presences?key={Hidden}")).ToJsonString(),
            (await viewer.GetAsync("/api/topics")).ToJsonString(),
        ];

        Task HiddenUserCallsAsync(string method, params object?[] arguments) =>
            Task.WhenAll(cluster.HiddenUserDevices.Select(device => device.CallAsync(method, arguments)));

        async Task SetStatusesAsync(string status)
        {
            await local.Tracker.TrackOrUpdateAsync(Lobby, "bob", Owner.Connection("bob"), new { status });
            await remote.Tracker.TrackOrUpdateAsync(Lobby, "cat", Owner.Connection("cat"), new { status });
            await viewer.ShowsAsync($"bob={status}", $"cat={status}");
        }
    }

    private async Task<TwoNodes> StartClusterAsync(Absence absence)
    {
        var (authorizer, network) = (new HidingAuthorizer(), DisposeAfterTest(new ProxyNetwork()));
        Conceal(authorizer, absence);
        var (localPort, remotePort) = (FreePorts.Take(), FreePorts.Take());
        var local = await StartNodeAsync(authorizer, network.Serve(localPort));
        var remote = await StartNodeAsync(authorizer, network.Serve(remotePort), seed: local);
        SignalRClient[] devices =
            absence == Absence.NeverConnects ? [] : [await ConnectAsync(local, Hidden), await ConnectAsync(remote, Hidden)];
        await Task.WhenAll(devices.Select(device => device.JoinAsync(Lobby, Hidden)));
        var viewer = await OpenViewerAsync(local, authorizer);
        return new TwoNodes(
            local,
            remote,
            viewer,
            devices,
            () => network.Partition(remotePort, [localPort], PartitionKind.Reset),
            network.Heal
        );
    }

    private async Task<HubApp> StartNodeAsync(IPresenceAuthorizer authorizer, string hocon = "", HubApp? seed = null) =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                Settings + hocon,
                seed,
                authorizer: authorizer,
                map: UsersHub.Map,
                configure: options => (options.CountInterval, options.UpdateInterval) = (TimeSpan.FromMilliseconds(20), TimeSpan.Zero),
                add: services => TestTokens.AddTo(UsersHub.AddTo(services, options => options.Topic = Lobby).Services)
            )
        );

    private async Task<SignalRClient> ConnectAsync(HubApp app, string user) =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{app.Hub}?access_token={TestTokens.For(user)}")));

    private async Task<Viewer> OpenViewerAsync(HubApp app, IPresenceAuthorizer authorizer)
    {
        var services = new ServiceCollection().AddLogging().AddSingleton(app.Tracker).AddSingleton(authorizer);
        var pages = DisposeAfterTest(services.AddServerSideBlazor().AddPresence().Services.BuildServiceProvider());
        var viewer = DisposeAfterTest(new Viewer(app.Url, TestTokens.For(Viewer.UserId), Lobby, [Hidden, "bob", "cat", Viewer.UserId]));
        await viewer.OpenAsync();
        await viewer.OpenApplicationEndpointsAsync(pages);
        await viewer.ShowsAsync();
        return viewer;
    }

    /// <param name="Local">The node that the viewer is connected to.</param>
    private sealed record TwoNodes(
        HubApp Local,
        HubApp Remote,
        Viewer Viewer,
        SignalRClient[] HiddenUserDevices,
        Action Partition,
        Action Heal
    );
}
