using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Lifecycle;

public sealed class WaitForPeersTests : VirtualNodesTest
{
    private const string Gone = "127.1.0.2:4053";

    private static readonly TimeSpan LongWait = Seconds(30);

    // What the lookup returns besides the node itself. It fails while this is null.
    private volatile string[]? _found;

    [Fact]
    public async Task With_the_option_off_a_node_whose_lookup_fails_becomes_ready_alone()
    {
        var node = StartDiscovering(options => options.WaitForPeers = false);

        Assert.InRange(await Time.UntilAsync(() => node.IsReady), Seconds(10), Seconds(13));
    }

    [Fact]
    public async Task A_node_reports_its_failing_lookup_and_joins_when_it_recovers()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var old = await StartWithBanAsync();
        var node = StartDiscovering(options => options.LoggerFactory = loggers);

        await AssertWaitsForAsync("DiscoveryCallback", node);
        Assert.DoesNotContain("password", CauseOf(node), StringComparison.Ordinal);
        Assert.Single(log.Entries, entry => entry.Text.Contains(CauseOf(node), StringComparison.Ordinal));

        _found = [old.Self.Address, Gone];
        await AssertBecomeReadyAsync(node);
        Assert.NotNull(node.FindBan(Room, "troll"));
    }

    [Fact]
    public async Task A_ban_is_not_looked_up_before_the_node_has_loaded_it()
    {
        var old = await StartWithBanAsync();
        var node = StartDiscovering(_ => { });

        var lookup = node.FindBanAsync(Room, "troll").AsTask();
        await AssertWaitsForAsync("DiscoveryCallback", node);
        Assert.False(lookup.IsCompleted);
        Assert.Equal(PresenceErrorCode.Unavailable, Assert.ThrowsAny<PresenceException>(node.ListBans).Code);

        _found = [old.Self.Address];
        await Time.UntilAsync(() => lookup.IsCompleted);
        Assert.NotNull(await lookup);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task New_nodes_wait_until_they_reach_the_running_cluster(int count)
    {
        var old = await StartWithBanAsync();
        var nodes = StartSeveral(count);
        Array.ForEach(nodes, node => InMemoryTransport.Of(old).Partition(InMemoryTransport.Of(node)));
        _found = [old.Self.Address, .. nodes.Select(node => node.Self.Address)];

        await AssertWaitsForAsync(old.Self.Address, nodes);
        Array.ForEach(nodes, node => InMemoryTransport.Of(old).Heal(InMemoryTransport.Of(node)));

        await AssertBecomeReadyAsync(nodes);
        Assert.All(nodes, node => Assert.NotNull(node.FindBan(Room, "troll")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_new_cluster_starts_once_the_lookup_names_no_dead_node(int count)
    {
        _found = [Gone];
        var nodes = StartSeveral(count);
        await AssertWaitsForAsync(Gone, nodes);

        _found = [.. nodes.Select(node => node.Self.Address)];

        await AssertBecomeReadyAsync(nodes);
        Assert.All(nodes, node => Assert.Equal(count, node.Nodes.Count(peer => peer.State == NodeState.Up)));
    }

    [Fact]
    public async Task A_lookup_that_fails_for_all_other_nodes_is_not_a_definite_answer()
    {
        _found = ["not an address"];

        await AssertWaitsForAsync("DiscoveryCallback", StartDiscovering());
    }

    [Fact]
    public async Task A_node_that_finds_only_itself_is_ready_at_once_and_stays_ready()
    {
        _found = [];
        var node = StartDiscovering();
        Assert.InRange(await Time.UntilAsync(() => node.IsReady), TimeSpan.Zero, Seconds(1));

        _found = [Gone];
        await Time.AdvanceAsync(LongWait);

        Assert.Null(node.WhyNotReady);
    }

    [Fact]
    public async Task With_fixed_seeds_the_first_node_waits_for_a_second_but_not_for_all()
    {
        var first = StartWithSeeds(Gone);
        await AssertWaitsForAsync(Gone, first);

        await AssertBecomeReadyAsync(first, StartWithSeeds(first.Self.Address, Gone));
    }

    [Fact]
    public async Task A_node_without_seeds_is_ready_at_once()
    {
        var node = StartWithSeeds();

        Assert.InRange(await Time.UntilAsync(() => node.IsReady), TimeSpan.Zero, Seconds(1));
    }

    [Fact]
    public async Task A_node_among_its_own_seeds_starts_alone_after_10_s_and_merges_later()
    {
        var old = await StartWithBanAsync();
        var port = InMemoryTransport.ReservePort();
        InMemoryTransport.Of(old).LosesFrames = true;
        var node = StartNode(
            options => Array.ForEach([old.Self.Address, InMemoryTransport.AddressOf(port)], options.Seeds.Add),
            $"akka.remote.memory.port = {port}"
        ).Tracker;

        Assert.InRange(await Time.UntilAsync(() => node.IsReady), Seconds(10), Seconds(13));

        InMemoryTransport.Of(old).LosesFrames = false;
        await Time.UntilAsync(() => node.FindBan(Room, "troll") is not null);
    }

    [Fact]
    public async Task A_waiting_node_rejects_clients_and_leases_so_that_they_try_another_node()
    {
        var starting = HubApp.StartInMemoryAsync(waitsUntilReady: false, add: services => services.Configure<PresenceTrackerOptions>(
                options =>
                {
                    (options.SystemClock, options.Hocon) = (Time, VirtualAkka.Hocon + InMemoryTransport.Hocon);
                    options.DiscoveryCallback = LookUpAsync;
                }
            ));
        var app = DisposeAfterTest(await starting);
        await AssertWaitsForAsync("DiscoveryCallback", app.Tracker);

        using var connection = await app.Http.PostAsync("/hubs/presence/negotiate?negotiateVersion=1", content: null);
        using var lease = await app.Http.PutAsync(WebServer.PathOf(Room, "ann", "?lease=1m"), content: null);
        Assert.All([connection, lease], response => Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode));

        _found = [];
        await AssertBecomeReadyAsync(app.Tracker);
        Assert.True((await WatchAsync(app)).Shows("watcher"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Nodes_that_wait_for_peers_accept_the_leases_of_their_application(int count)
    {
        _found = [Gone];
        var nodes = StartSeveral(count);
        _found = [Gone, .. nodes.Select(node => node.Self.Address)];

        var early = nodes[0].TrackAsync(Room, "ann", LongLease);
        await AssertWaitsForAsync(Gone, nodes);
        Assert.True(early.IsCompletedSuccessfully);
        Assert.Equal(count, nodes[0].Nodes.Count);

        var late = nodes[0].TrackAsync(Room, "bob", LongLease);
        Assert.InRange(await Time.UntilAsync(() => late.IsCompletedSuccessfully), TimeSpan.Zero, Seconds(1));
    }

    private async Task AssertWaitsForAsync(string cause, params Tracker[] nodes)
    {
        await Time.AdvanceAsync(LongWait);
        Assert.All(nodes, node => Assert.Matches($"waiting for peers.*{cause}.*--wait-for-peers", CauseOf(node)));
        Assert.All(nodes, node => Assert.Equal("The node is waiting for peers. The node's log has the cause.", node.WhyNotReady));
    }

    private static string CauseOf(Tracker node) => node.ExplainNotReady(namesPeers: true) ?? "ready";

    private async Task AssertBecomeReadyAsync(params Tracker[] nodes) =>
        Assert.InRange(await Time.UntilAsync(() => nodes.All(node => node.IsReady)), TimeSpan.Zero, Seconds(15));

    private async Task<Tracker> StartWithBanAsync()
    {
        var node = StartWithSeeds();
        await Time.RunAsync(node.Ready);
        await Time.RunAsync(node.BanAsync("troll", TimeSpan.FromHours(1), reason: "spam"));
        return node;
    }

    private Tracker StartWithSeeds(params string[] seeds) => StartNode(options => Array.ForEach(seeds, options.Seeds.Add)).Tracker;

    private Tracker[] StartSeveral(int count) => [.. Enumerable.Range(0, count).Select(_ => StartDiscovering())];

    private Tracker StartDiscovering(Action<PresenceTrackerOptions>? configure = null)
    {
        return StartNode(Configure, configure is null ? "" : "akka.loglevel = WARNING").Tracker;

        void Configure(PresenceTrackerOptions options)
        {
            options.DiscoveryCallback = LookUpAsync;
            configure?.Invoke(options);
        }
    }

    private Task<IEnumerable<string>> LookUpAsync(string self, CancellationToken _) =>
        Task.FromResult(_found?.Append(self) ?? throw new IOException("Wrong password."));
}
