using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Http;
using PresenceTracker.Tests.SignalR.Access;
using Xunit.Sdk;

namespace PresenceTracker.Tests.Storage;

/// <summary>A node that starts while its store, which bans Mallory, is unreachable, or while its seed is silent.</summary>
public sealed partial class BanReadinessTests : WebServerTest, IDisposable
{
    private const string Mallory = "mallory";
    private const string NotAdmitted = "NotAdmitted";

    private readonly TestFolder _folder = new();
    private readonly FaultyStore _store;

    public BanReadinessTests() => _store = new FaultyStore(Path.Combine(_folder.FullName, "presence.db"));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_endpoint_serves_a_banned_user_before_or_while_the_bans_are_loaded(bool isStoreDown)
    {
        var seed = isStoreDown ? null : DisposeAfterTest(await HubApp.StartAsync());
        var suspended = seed is null ? null : await SuspendAsync(seed);
        var cluster = await StartAsync(isStoreDown, seed);
        var tracker = cluster.Edge.Tracker;
        var cells = AccessTable
            .Rows.Select((row, n) => (Row: row, Visitor: new Visitor(cluster, $"{row.TopicPrefix}{n}", Mallory)))
            .ToList();
        foreach (var (_, visitor) in cells)
            await tracker.TrackAsync(visitor.Topic, visitor.MarkerKey(0), Owner.Connection("marks"));

        // The seed answers while these attempts are arriving or waiting.
        var early = cells.ConvertAll(cell => DisposeAfterTest(cell.Row.NewProbe()));
        var attempts = Task.WhenAll(cells.Select((cell, n) => TryAsync(early[n], cell.Visitor)));
        var overHttp = cells.Count(cell => cell.Row.Route != AccessRow.Blazor);
        await (isStoreDown ? attempts : Expect.UntilAsync(() => cluster.Requests >= overHttp, "clients to connect"));
        Assert.False(tracker.IsOnline(Mallory));
        Assert.Null(tracker.LastSeen(Mallory));

        _store.IsDown = false;
        suspended?.Resume(null);
        await tracker.Ready.InTime();
        var earlyOutcomes = await attempts;
        foreach (var (_, visitor) in cells)
            await tracker.PublishAsync(visitor.Topic, "said", visitor.MarkerKey(1));
        var late = cells.ConvertAll(cell => DisposeAfterTest(cell.Row.NewProbe()));
        var lateOutcomes = await Task.WhenAll(cells.Select((cell, n) => TryAsync(late[n], cell.Visitor)));

        Assert.All(early.Concat(late), probe => Assert.DoesNotMatch(MarkerOrSuccess(), probe.Received));
        Assert.Empty(
            earlyOutcomes.Except([NotAdmitted, "Unavailable", Probe.NoCode, .. isStoreDown ? [] : (string[])["Banned", "Disconnected"]])
        );
        Assert.Empty(lateOutcomes.Except(["Banned", Probe.NoCode]));
        Assert.Null(tracker.LastSeen(Mallory));
    }

    [Fact]
    public async Task A_backend_gets_503_instead_of_tracking_a_user_whose_ban_is_not_loaded()
    {
        var app = (await StartAsync(isStoreDown: true)).Edge;
        app.Http.DefaultRequestHeaders.Authorization = new("Bearer", AccessCluster.ApiKey);

        using var single = await app.Http.PutAsync(WebServer.PathOf(Room, Mallory, "?lease=1h"), new StringContent("{}"));
        using var bulk = await app.Http.PostAsync("/api/presences?lease=1h", new StringContent($$"""{"topic":"a","key":"{{Mallory}}"}"""));

        Assert.All([single, bulk], response => Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode));
        Assert.False(app.Tracker.IsOnline(Mallory));
        Assert.NotNull(await app.GetAsync("/api/nodes"));
    }

    [Fact]
    public async Task A_hub_that_tracks_its_users_accepts_none_until_the_bans_are_loaded_and_other_hubs_still_do()
    {
        var app = (await StartAsync(isStoreDown: true)).Edge;

        await Assert.ThrowsAnyAsync<Exception>(() => SignalRClient.ConnectAsync(UrlOf(app, "/tracked", Mallory)));
        await using var untracked = await SignalRClient.ConnectAsync(UrlOf(app, "/plain", "ann"));
        _store.IsDown = false;
        await app.Tracker.Ready.InTime();

        await using var ann = await SignalRClient.ConnectAsync(UrlOf(app, "/tracked", "ann"));
        await Expect.UntilAsync(() => app.Tracker.IsOnline("ann"), "ann to be listed");
        Assert.Null(app.Tracker.LastSeen(Mallory));
    }

    [Fact]
    public async Task Our_client_joins_by_itself_once_the_store_returns()
    {
        var cluster = await StartAsync(isStoreDown: true);
        var hub = UrlOf(cluster.Edge, "/hubs/presence", "ann");
        await using var client = new PresenceHubClient(new HubConnectionBuilder().WithUrl(hub, HttpTransportType.WebSockets).Build());
        client.Start();
        var room = new PresenceRoom(client, Room);

        var joining = room.JoinAsync();
        await Expect.UntilAsync(() => cluster.Requests > 2, "the client to retry");
        _store.IsDown = false;

        await joining.InTime();
        await Expect.UntilAsync(() => room.Count == 1, "ann to be listed");
    }

    [Fact]
    public async Task Every_reader_has_all_stored_bans_as_soon_as_the_node_is_ready()
    {
        const int Others = 2_500;
        var cluster = await StartAsync(isStoreDown: true, others: Others);
        var (app, tracker) = (cluster.Edge, cluster.Edge.Tracker);
        app.Http.DefaultRequestHeaders.Authorization = new("Bearer", AccessCluster.ApiKey);
        await tracker.TrackAsync(Room, Mallory, Owner.Connection("tracked by the application"));
        _store.IsDown = false;

        await tracker.Ready.InTime();

        Assert.Equal((Others + 1, false), (tracker.ListBans().Count, tracker.IsOnline(Mallory)));
        Assert.Equal(Others + 1, (int)(await app.GetAsync("/api/bans"))["count"]!);
        Assert.Single((await app.GetAsync($"/api/connections?key={Mallory}"))["bans"]!.AsArray());
    }

    [Fact]
    public async Task The_list_of_bans_stays_whole_when_the_node_that_made_them_leaves()
    {
        var (leaving, staying) = await StartPairAsync();
        await leaving.Tracker.BanAsync(Mallory, TimeSpan.FromDays(1));

        await leaving.Tracker.LeaveAsync();

        await Expect.UntilAsync(() => staying.Tracker.Nodes.Count(node => node.State == NodeState.Up) == 1, "the node to leave");
        Assert.Equal(1, (int)(await staying.GetAsync("/api/bans"))["count"]!);
    }

    [Fact]
    public async Task A_node_without_a_store_passes_no_message_to_or_from_a_banned_user_while_it_joins_its_cluster()
    {
        var seed = DisposeAfterTest(await HubApp.StartAsync());
        await seed.Tracker.BanAsync(Mallory, TimeSpan.FromDays(1), topic: Room);
        var suspended = await SuspendAsync(seed);
        var members = new Members();
        Array.ForEach([Mallory, "ann"], members.Add);
        var joiner = DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.wait-for-peers = off",
                first: seed,
                authorizer: members,
                map: HubApp.SignInByQuery,
                waitsUntilReady: false
            )
        );
        var (mallory, toMallory) = await ListenAsync(joiner, Mallory);
        var (ann, toAnn) = await ListenAsync(joiner, "ann");

        var spam = mallory.InvokeAsync("SendToTopic", Room, "said", "spam");
        var early = joiner.Tracker.PublishAsync(Room, "said", "early");
        suspended.Resume(null);

        await Assert.ThrowsAsync<HubException>(() => spam.InTime());
        await early.InTime();
        await ann.InvokeAsync("SendToTopic", Room, "said", "hello").InTime();
        await Expect.UntilAsync(() => toAnn.Count >= 2, "ann to receive the messages");
        Assert.Collection(toAnn, first => Assert.Contains("early", first), second => Assert.Contains("hello", second));
        await Assert.ThrowsAsync<HubException>(() => mallory.InvokeAsync("List", Room).InTime());
        Assert.Empty(toMallory);
    }

    public void Dispose() => _folder.Dispose();

    private static Uri UrlOf(WebServer app, string path, string user) => new(app.Url, $"{path}?access_token={TestTokens.For(user)}");

    private static async Task<IInternalActorRef> SuspendAsync(WebServer node)
    {
        var supervisor = (IInternalActorRef)await node.Node.System.ActorSelection("/system/presence").ResolveOne(Expect.WaitTimeout);
        supervisor.Suspend();
        return supervisor;
    }

    /// <returns>The code of the rejection, or else what the probe received.</returns>
    private static async Task<string> TryAsync(Probe probe, Visitor visitor)
    {
        try
        {
            await probe.OpenAsync(visitor);
            await probe.UntilAsync(() => probe.Code is not null || MarkerOrSuccess().IsMatch(probe.Received));
            return probe.Code is "" ? NotAdmitted : probe.Code ?? probe.Received;
        }
        catch (TimeoutException)
        {
            return $"No outcome for {probe.GetType().Name} in {visitor.Topic}: {probe.Received}";
        }
        catch (Exception failure) when (failure is not XunitException)
        {
            // The transports report a connection that ends before its handshake with different exceptions.
            return NotAdmitted;
        }
    }

    [GeneratedRegex("""-mark\d|phx_ref|"keys":\d|"status":"ok"|"nodes":""")]
    private static partial Regex MarkerOrSuccess();

    private async Task<(HubConnection, ConcurrentQueue<string>)> ListenAsync(WebServer app, string user)
    {
        var connection = DisposeAfterTest(new HubConnectionBuilder().WithUrl($"{app.Hub}?user={user}").Build());
        var received = new ConcurrentQueue<string>();
        connection.On<string, JsonElement>("presence_message", (_, message) => received.Enqueue($"{message}"));
        await connection.StartAsync().InTime();
        await connection.InvokeAsync("EnablePresenceNotices").InTime();
        await connection.InvokeAsync("ListenToTopic", Room).InTime();
        return (connection, received);
    }

    private async Task<(HostNode, HostNode)> StartPairAsync()
    {
        var first = DisposeAfterTest(await HostNode.StartAsync());
        var second = DisposeAfterTest(await HostNode.StartAsync("--seeds", first.Tracker.Self.Address));
        await Expect.UntilAsync(() => first.Tracker.Nodes.Count == 2, "the nodes to join");
        return (first, second);
    }

    private async Task<StartingCluster> StartAsync(bool isStoreDown, HubApp? seed = null, int others = 0)
    {
        var (now, until) = (DateTimeOffset.UtcNow.UtcTicks, DateTimeOffset.UtcNow.AddYears(1).UtcTicks);
        var keys = Enumerable.Range(0, others).Select(n => $"troll {n}").Append(Mallory);
        await _store.OpenAsync("presence", default);
        await _store.MergeBansAsync([.. keys.Select(key => new StoredBan(key, null, now, until, "spam", until, 0))], default);
        _store.IsDown = isStoreDown;
        var cluster = DisposeAfterTest(new StartingCluster(_store, seed));
        await cluster.InitializeAsync();
        return cluster;
    }

    private sealed class TrackedHub : Hub;

    private sealed class PlainHub : Hub;

    private sealed class StartingCluster(ITrackerStore store, HubApp? seed) : ApplicationCluster, IAsyncDisposable
    {
        private int _requests;

        public int Requests => Volatile.Read(ref _requests);

        public override async Task InitializeAsync()
        {
            Array.ForEach([Mallory, "ann"], Members.Add);
            Edge = await HubApp.StartAsync(
                "akka.loglevel = OFF",
                seed,
                authorizer: Members,
                configure: Configure,
                waitsUntilReady: false,
                add: services =>
                {
                    services.AddPresenceTracker(options => options.Store = store).AddSignalR().AddPresence<TrackedHub>();
                    TestTokens.AddTo(services.Configure<PresenceApiOptions>(api => api.ApiKey = ApiKey));
                },
                map: app =>
                {
                    app.Use(
                        (context, next) =>
                        {
                            Interlocked.Increment(ref _requests);
                            return next(context);
                        }
                    );
                    app.MapPresenceBroadcast();
                    app.MapHub<TrackedHub>("/tracked");
                    app.MapHub<PlainHub>("/plain");
                }
            );
            StartPages();
        }

        async ValueTask IAsyncDisposable.DisposeAsync()
        {
            await Pages.DisposeAsync();
            await Edge.DisposeAsync();
            await store.CloseAsync();
        }
    }
}
