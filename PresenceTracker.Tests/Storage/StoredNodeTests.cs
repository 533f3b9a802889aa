using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Hosting;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Storage;

/// <summary>In-process nodes that stop and start on SQLite files.</summary>
public sealed class StoredNodeTests : IAsyncLifetime
{
    private const string Room = "room:1";
    private const string Quiet = "akka.loglevel = OFF";

    private static readonly Owner Tab = Owner.Connection("tab");
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private readonly TestFolder _folder = new();
    private readonly List<PresenceNode> _nodes = [];
    private readonly List<FaultyStore> _stores = [];
    private FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    [Fact]
    public async Task Bans_and_exact_times_survive_a_restart_and_invisible_users_reveal_nothing()
    {
        var store = NewStore();
        var before = await RestartAsync(store);
        foreach (var key in new[] { "left", "vanished", "online" })
            await before.TrackAsync(Room, key, Tab);
        await before.TrackInvisibleAsync(Room, "invisible", Tab);
        await before.BanAsync("troll", Year, "spam", Room);
        await before.BanAsync("pardoned", Year);
        await before.UnbanAsync("pardoned");
        var leftAt = Pass(seconds: 2);
        await before.UntrackAsync(Room, "left", Tab);
        await before.SetInvisibleAsync(Room, "vanished", Tab, true);
        var stoppedAt = Pass(seconds: 3);

        var after = await RestartAsync(store, days: 2);

        Assert.Equal("spam", after.FindBan(Room, "troll")?.Reason);
        Assert.Null(after.FindBan(Room, "pardoned"));
        Assert.Equal([leftAt, leftAt, stoppedAt, null], new[] { "left", "vanished", "online", "invisible" }.Select(after.LastSeen));
    }

    [Fact]
    public async Task After_a_crash_an_online_user_has_the_time_of_the_last_heartbeat()
    {
        var store = NewStore();
        await (await RestartAsync(store)).TrackAsync(Room, "ann", Tab);
        await StoredAsync(store, "ann", row => row.IsOnline);
        var heartbeat = Pass(seconds: 10);
        await StoredAsync(store, "ann", row => row.At == heartbeat.UtcTicks);
        store.IsDown = true;
        Pass(seconds: 5);
        await _nodes[0].DisposeAsync();
        store.IsDown = false;

        Assert.Equal(heartbeat, (await RestartAsync(store, days: 1)).LastSeen("ann"));
    }

    [Fact]
    public async Task Old_times_are_read_from_the_store_until_they_are_forgotten_or_expire()
    {
        var (store, seen) = (NewStore(), _clock.GetUtcNow());
        var tracker = await RestartAsync(store);
        await Task.WhenAll(tracker.TrackAsync(Room, "ann", Tab), tracker.TrackAsync(Room, "bob", Tab));
        store.HasRecentRows = false;
        tracker = await RestartAsync(store, days: 364);

        Assert.Null(tracker.LastSeen("ann"));
        Assert.Equal(seen, await tracker.LastSeenAsync("bob"));
        await tracker.ForgetLastSeenAsync("bob");
        Assert.Equal(0, Assert.Single(await store.File.ReadLastSeenAsync(["bob"], default)).At);
        Assert.Equal([seen, null, null], (await tracker.LastSeenAsync(["ann", "bob", "ann", "eve"])).Values);

        Assert.Null(await (await RestartAsync(store, days: 2)).LastSeenAsync("ann"));
        await StoredAsync(store, "ann", row => row == default);
    }

    [Fact]
    public async Task The_hub_and_HTTP_read_through_to_the_store_except_for_hidden_users()
    {
        var (store, seen) = (NewStore(), DateTimeOffset.UtcNow.AddHours(-1).UtcTicks);
        store.HasRecentRows = false;
        await store.OpenAsync("presence", default);
        await store.MergeLastSeenAsync(1, seen, [new("ann", seen, seen, false), new("hidden", seen, seen, false)], default);
        await using var app = await HubApp.StartAsync(
            add: services => services.AddPresenceTracker(options => options.Store = store),
            authorizer: new HidingAuthorizer()
        );
        await using var client = await SignalRClient.ConnectAsync(app);

        var seconds = await client.CallAsync("SecondsSinceSeen", new[] { "ann", "hidden" } as object);

        Assert.InRange(seconds.GetProperty("ann").GetInt64(), 3600, 3700);
        Assert.Equal(JsonValueKind.Null, seconds.GetProperty("hidden").ValueKind);
        Assert.Equal(seen, ((DateTimeOffset)(await app.GetAsync("api/keys/ann"))["lastSeen"]!).UtcTicks);
        Assert.Null((await app.GetAsync("api/keys/hidden"))["lastSeen"]);
    }

    [Fact]
    public async Task While_the_store_is_down_a_ban_is_enforced_and_reported_and_is_stored_later()
    {
        var store = NewStore();
        var tracker = await RestartAsync(store);
        store.IsDown = true;
        await tracker.TrackAsync(Room, "troll", Tab);

        await Assert.ThrowsAsync<NotStoredException>(() => tracker.BanAsync("troll", Year));
        await Assert.ThrowsAsync<NotStoredException>(() => tracker.UnbanAsync("ann"));
        await Assert.ThrowsAsync<NotStoredException>(() => tracker.ForgetLastSeenAsync("ann"));
        Assert.False(tracker.IsOnline("troll"));
        Assert.Null(await tracker.LastSeenAsync("unknown"));
        Assert.Equal(HealthStatus.Degraded, PresenceHealthCheck.Check(tracker, HealthStatus.Unhealthy).Status);

        store.IsDown = false;
        await Expect.UntilAsync(() => !tracker.IsStoreFailing, "the store to recover");
        Assert.Equal(["ann", "troll"], (await store.File.ReadBansAsync(0, default)).Select(ban => ban.Key).Order());
        Assert.Single(await store.File.ReadLastSeenAsync(["troll"], default));
    }

    [Fact]
    public async Task A_hanging_write_delays_the_ban_call_but_not_presence()
    {
        var (store, entered, released) = (NewStore(), new TaskCompletionSource(), new TaskCompletionSource());
        var tracker = await RestartAsync(store);
        store.BeforeBanWrite = () =>
        {
            entered.TrySetResult();
            return released.Task;
        };

        var ban = tracker.BanAsync("troll", Year);
        await entered.Task.InTime();
        await tracker.TrackAsync(Room, "ann", Tab).InTime();

        Assert.NotNull(tracker.FindBan(Room, "troll"));
        Assert.False(ban.IsCompletedSuccessfully);
        released.SetResult();
        await ban.InTime();
        Assert.Single(await store.ReadBansAsync(0, default));
    }

    [Fact]
    public async Task A_node_that_has_never_reached_its_store_enforces_a_new_ban()
    {
        var (store, enforced) = (NewStore(), new TaskCompletionSource<string>());
        store.IsDown = true;
        var tracker = Start(store);
        tracker.BanChanged += (key, _) => enforced.TrySetResult(key);

        await Assert.ThrowsAsync<NotStoredException>(() => tracker.BanAsync("troll", Year));

        Assert.Equal("troll", await enforced.Task.InTime());
    }

    [Fact]
    public async Task Nodes_are_not_ready_until_one_of_them_can_read_the_bans()
    {
        var (first, second) = (NewStore(), NewStore());
        await (await RestartAsync(first)).BanAsync("troll", 100 * Year);
        await _nodes[0].DisposeAsync();
        first.IsDown = second.IsDown = true;
        var a = Start(first);
        var b = Start(second, seed: a);
        await a.TrackAsync(Room, "ann", Tab);
        await a.UntrackAsync(Room, "ann", Tab);
        await Expect.UntilAsync(() => b.LastSeen("ann") is not null && a.IsStoreFailing && b.IsStoreFailing, "the tables to be exchanged");
        await Expect.UntilAsync(() => !b.IsWaitingForPeers, "the node to have found its seed");
        Assert.All([a, b], node => Assert.Contains("cannot load the bans", node.WhyNotReady, StringComparison.Ordinal));

        first.IsDown = false;

        await b.Ready.InTime();
        Assert.NotNull(b.FindBan(Room, "troll"));
    }

    [Fact]
    public async Task A_node_with_an_old_file_brings_back_no_lifted_ban_and_no_forgotten_time()
    {
        var (current, old) = (NewStore(), NewStore());
        var a = Start(current);
        var b = Start(old, seed: a);
        await b.Ready.InTime();
        await b.TrackAsync(Room, "ann", Tab);
        await b.BanAsync("ann", Year);
        await Expect.UntilAsync(() => a.LastSeen("ann") is not null && !a.IsOnline("ann"), "the leave");
        await b.LeaveAsync();
        await a.UnbanAsync("ann");
        await a.ForgetLastSeenAsync("ann");
        await a.LeaveAsync();

        a = Start(current);
        b = Start(old, seed: a);
        ConcurrentQueue<string> enforced = [];
        b.BanChanged += (key, _) => enforced.Enqueue(key);
        await Task.WhenAll(a.Ready, b.Ready).InTime();

        Assert.All([a, b], node => Assert.Null(node.FindBan(Room, "ann")));
        await StoredAsync(old, "ann", row => row is { Rank: > 0, At: 0 });
        Assert.All([a, b], node => Assert.Null(node.LastSeen("ann")));
        Assert.Empty(enforced);
    }

    [Fact]
    public async Task A_stored_unban_that_memory_has_dropped_still_lifts_an_older_ban()
    {
        var (current, old, now) = (NewStore(), NewStore(), DateTimeOffset.UtcNow);
        var until = (now + Year).UtcTicks;
        await Task.WhenAll(current.OpenAsync("presence", default), old.OpenAsync("presence", default));
        await old.MergeBansAsync([new("ann", null, now.AddDays(-9).UtcTicks, until, "", until, 0)], default);
        await current.MergeBansAsync([new("ann", null, now.AddDays(-8).UtcTicks, 0, "", 0, 0)], default);

        var returned = Start(old, seed: Start(current));
        await returned.Ready.InTime();

        await Expect.UntilAsync(() => returned.FindBan(Room, "ann") is null, "the unban");
    }

    [Fact]
    public async Task A_shared_store_receives_the_bans_and_times_of_a_peer_without_a_store()
    {
        var (peer, store) = (Start(store: null), NewStore(isShared: true));
        await peer.TrackAsync(Room, "troll", Tab);
        await peer.BanAsync("troll", Year);

        var node = Start(store, seed: peer);
        await node.Ready.InTime();
        await node.LeaveAsync();

        Assert.Single(await store.ReadBansAsync(0, default));
        Assert.Equal(peer.LastSeen("troll")?.UtcTicks, Assert.Single(await store.ReadLastSeenAsync(["troll"], default)).At);
    }

    [Fact]
    public async Task The_store_of_another_cluster_stops_the_node()
    {
        var store = NewStore();
        await store.OpenAsync("staging", default);

        var error = await Assert.ThrowsAsync<TrackerStoppedException>(() => Start(store).Ready.InTime());

        Assert.Contains("belongs to the cluster 'staging'", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidStoreException>(() =>
            PresenceNode.StartAsync(
                new()
                {
                    InMemory = true,
                    Store = store,
                    Hocon = Quiet,
                }
            )
        );
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(async node => await node.DisposeAsync())).InTime();
        await Task.WhenAll(_stores.Select(store => store.CloseAsync()));
        _folder.Dispose();
    }

    private static Task<TimeSpan> StoredAsync(FaultyStore store, string key, Func<StoredLastSeen, bool> isExpected) =>
        Eventually.HoldsAsync($"the row of {key}", Expect.WaitTimeout, async () =>
            (await store.File.ReadLastSeenAsync([key], default)).SingleOrDefault() is var row && isExpected(row) ? null : $"{row}"
        );

    private FaultyStore NewStore(bool isShared = false)
    {
        _stores.Add(new FaultyStore(Path.Combine(_folder.FullName, $"{_stores.Count}.db")) { IsShared = isShared });
        return _stores[^1];
    }

    private DateTimeOffset Pass(int seconds)
    {
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        return _clock.GetUtcNow();
    }

    /// <summary>Stops all nodes, and starts a single one on virtual time.</summary>
    private async Task<Tracker> RestartAsync(ITrackerStore store, int days = 0)
    {
        await Task.WhenAll(_nodes.Select(async node => await node.DisposeAsync())).InTime();
        _clock = new FakeTimeProvider(_clock.GetUtcNow().AddDays(days));
        _nodes.Add(
            await PresenceNode
                .StartAsync(
                    new()
                    {
                        InMemory = true,
                        Store = store,
                        TimeProvider = _clock,
                        Hocon = Quiet,
                    }
                )
                .InTime()
        );
        return _nodes[^1].Tracker;
    }

    private Tracker Start(ITrackerStore? store, Tracker? seed = null)
    {
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            Store = store,
            AllowBansWithoutStore = true,
            Hocon = Quiet,
        };
        if (seed is not null)
            options.Seeds.Add(seed.Self.Address);
        _nodes.Add(PresenceNode.Start(options));
        return _nodes[^1].Tracker;
    }

    private sealed class HidingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        ValueTask<IReadOnlyCollection<string>> IPresenceAuthorizer.GetHiddenKeysAsync(
            PresenceCaller caller,
            CancellationToken cancellationToken
        ) => new(["hidden"]);
    }
}
