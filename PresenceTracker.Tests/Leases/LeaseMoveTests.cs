using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>What readers see while a stopping node hands a lease over, and where the lease goes.</summary>
public sealed class LeaseMoveTests : VirtualHostsTest
{
    private const string Off = "\npresence.lease-handover = off\n";

    // A silent node is not suspected during a test.
    private const string RareProbes = "\npresence.membership.protocol-period = 60s\n";

    private static readonly Meta Away = Metas.From(new { status = "away" });

    [Fact]
    public async Task A_move_keeps_the_ref_and_causes_no_event()
    {
        var (reader, holder, receiver) = await StartAsync();
        var tracked = Assert.Single(reader.GetByKey("bot"));
        var events = await Task.WhenAll(RecordAsync(reader), RecordAsync(receiver));

        await Time.RunAsync(holder.LeaveAsync());
        await Time.AdvanceAsync(Seconds(100));

        Assert.All(events, Assert.Empty);
        Assert.All([reader, receiver], node =>
        {
            Assert.Equal([(tracked.Ref, receiver.Self)], node.GetByKey("bot").Select(moved => (moved.Ref, moved.Node)));
            Assert.Equal([receiver.Self.Address], node.Nodes.Where(peer => peer.PresenceCount == 1).Select(peer => peer.Node.Address));
        });
    }

    [Fact]
    public async Task A_handler_of_the_receiving_nodes_own_presences_gets_a_join_and_later_the_leave()
    {
        var holder = (await StartClusterAsync(count: 1))[0].Tracker;
        var host = await StartHostAsync(holder, services => services.AddPresenceHandler<RecordingHandler>());
        var handler = (RecordingHandler)host.Host.Services.GetRequiredService<IPresenceHandler>();
        await Time.RunAsync(holder.TrackAsync(Room, "bot", Owner.Lease(Seconds(10))));

        await Time.RunAsync(holder.LeaveAsync());
        await Time.UntilAsync(() => !host.Tracker.IsOnline("bot") && handler.Events.Count > 1);

        Assert.Equal([(PresenceEventKind.Joined, KeyChange.None), (PresenceEventKind.Left, KeyChange.Went)], handler.Events);
    }

    [Fact]
    public async Task A_handler_of_the_receiving_node_gets_a_leave_for_each_join_if_the_offer_overtakes_the_lease()
    {
        var holder = (await StartClusterAsync($"{RareProbes}presence.flush-window = 1s\n", count: 1))[0].Tracker;
        var silent = await StartPeerAsync(holder, RareProbes);
        var host = await StartHostAsync(holder, services => services.AddPresenceHandler<RecordingHandler>());
        var handler = (RecordingHandler)host.Host.Services.GetRequiredService<IPresenceHandler>();

        // The holder keeps its copy while it waits for this node, so that copy reaches the receiver after the offer.
        InMemoryTransport.Of(silent).LosesFrames = true;
        await holder.TrackAsync(Room, "opens-the-window", Owner.Connection("c0"));
        await Time.AdvanceAsync(TimeSpan.Zero);

        // No backup receives the lease either.
        InMemoryTransport.Of(holder).LosesFrames = true;
        await Time.RunAsync(holder.TrackAsync(Room, "bot", Owner.Lease(Seconds(20))));
        InMemoryTransport.Of(holder).LosesFrames = false;
        Assert.False(host.Tracker.IsOnline("bot"));

        await Time.RunAsync(holder.LeaveAsync());
        await Time.UntilAsync(() => handler.Events.Any(seen => seen.Item2 == KeyChange.Went));

        Assert.All(handler.Events.Select(seen => seen.Item1).Chunk(2), pair =>
            Assert.Equal([PresenceEventKind.Joined, PresenceEventKind.Left], pair)
        );
    }

    [Fact]
    public async Task A_presence_that_was_read_before_its_move_is_removed_with_the_reason()
    {
        var (reader, holder, _) = await StartAsync();
        var (tracked, diffs) = (reader.GetByKey("bot"), await RecordAsync(reader));
        await Time.RunAsync(holder.LeaveAsync());
        await Time.AdvanceAsync(Seconds(5));

        await Time.RunAsync(reader.RemoveAsync(tracked, "spam"));
        await Time.UntilAsync(() => !diffs.IsEmpty);

        Assert.Equal([(LeaveReason.Removed, "spam")], diffs.SelectMany(diff => diff.Events).Select(left => (left.Reason, left.ReasonText)));
    }

    [Theory]
    [InlineData("untrack")]
    [InlineData("kick")]
    [InlineData("ban")]
    [InlineData("hide")]
    public async Task A_key_that_is_removed_during_its_handover_goes_once(string call)
    {
        var (reader, holder, receiver) = await StartAsync();
        var diffs = await Task.WhenAll(RecordAsync(reader), RecordAsync(receiver));
        InMemoryTransport.Of(reader).Partition(InMemoryTransport.Of(receiver));
        var writes = WritesOf(receiver);
        var left = holder.LeaveAsync();
        await Time.UntilAsync(() => WritesOf(receiver) > writes);

        Task removed = call switch
        {
            "untrack" => holder.UntrackAsync(Room, "bot", LongLease),
            "kick" => holder.DisconnectAsync("bot"),
            "ban" => holder.BanAsync("bot", TimeSpan.FromHours(1)),
            _ => holder.TrackInvisibleAsync(Room, "bot", LongLease),
        };
        await Time.AdvanceAsync(Seconds(0.02));
        InMemoryTransport.Of(reader).Heal(InMemoryTransport.Of(receiver));
        await Time.RunAsync(Task.WhenAll(removed, left));
        await Time.AdvanceAsync(Seconds(5));

        Assert.All(diffs, seen =>
            Assert.Equal((0, 1), (seen.Sum(diff => diff.KeysJoined.Count()), seen.Sum(diff => diff.KeysLeft.Count())))
        );
        Assert.Equal(call == "hide" ? 1 : 0, reader.ListInvisible(Room).MetaCount);
    }

    [Fact]
    public async Task A_short_renewal_that_takes_a_queued_lease_over_is_not_undone_by_its_offer()
    {
        var nodes = await StartClusterAsync(RareProbes, count: 2);
        var (holder, peer) = (nodes[0].Tracker, nodes[1].Tracker);
        await holder.TrackAsync(Room, "bot", LongLease);
        await Time.AdvanceAsync(Seconds(2));
        InMemoryTransport.Of(holder).LosesFrames = InMemoryTransport.Of(peer).LosesFrames = true;

        var left = holder.LeaveAsync();
        await Time.RunAsync(peer.TrackOrUpdateAsync(Room, "bot", Owner.Lease(Seconds(2)), Away));
        Assert.Contains(peer.GetByKey("bot"), presence => $"{presence.Meta}" == $"{Away}");
        await Time.AdvanceAsync(Seconds(2.1));
        InMemoryTransport.Of(holder).LosesFrames = InMemoryTransport.Of(peer).LosesFrames = false;
        await Time.RunAsync(left);
        await Time.AdvanceAsync(Seconds(1));

        Assert.Empty(peer.GetByKey("bot"));
    }

    [Fact]
    public async Task Leases_go_to_a_peer_with_the_option_although_one_without_it_is_newer()
    {
        var (_, holder, server) = await StartAsync();
        var job = await StartPeerAsync(server, Off);

        await Time.RunAsync(holder.LeaveAsync());

        Assert.Equal(server.Self, Assert.Single(job.GetByKey("bot")).Node);
    }

    [Fact]
    public async Task A_peer_with_the_option_gets_the_leases_although_it_misses_one_offer()
    {
        var nodes = await StartClusterAsync(RareProbes, count: 2);
        var (holder, server) = (nodes[0].Tracker, nodes[1].Tracker);
        var job = await StartPeerAsync(server, Off + RareProbes);
        await Time.RunAsync(holder.TrackAsync(Room, "bot", LongLease));
        await Time.AdvanceAsync(Seconds(1));
        InMemoryTransport.Of(server).LosesFrames = true;

        var left = holder.LeaveAsync();
        await Time.AdvanceAsync(Seconds(0.5));
        InMemoryTransport.Of(server).LosesFrames = false;
        await Time.RunAsync(left);
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(server.Self, Assert.Single(job.GetByKey("bot")).Node);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("presence.lease-handover-timeout = 20s\n", true)]
    public async Task A_longer_timeout_waits_for_a_slow_receiver(string hocon, bool survives)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var holder = StartNode(options => options.LoggerFactory = loggers, $"{RareProbes}{hocon}akka.loglevel = WARNING\n").Tracker;
        var peer = await StartPeerAsync(holder, RareProbes);
        await Time.RunAsync(holder.TrackAsync(Room, "bot", LongLease));
        await Time.AdvanceAsync(Seconds(1));
        InMemoryTransport.Of(peer).LosesFrames = true;

        var left = holder.LeaveAsync();
        await Time.AdvanceAsync(Seconds(9.5));
        InMemoryTransport.Of(peer).LosesFrames = false;
        await Time.RunAsync(left);
        await Time.AdvanceAsync(Seconds(1));

        var warnings = log.Entries.Select(entry => entry.Text).Where(text => text.Contains("hand over", StringComparison.Ordinal)).ToList();
        Assert.Equal((survives, survives ? 0 : 1), (peer.GetByKey("bot").Any(lease => lease.Node == peer.Self), warnings.Count));
        Assert.All(warnings, text => Assert.Matches("up to 1 leases.*lease-handover-timeout", text));
    }

    [Fact]
    public async Task The_handovers_at_the_withdrawal_and_at_the_leave_share_one_timeout()
    {
        var peer = (await StartClusterAsync(RareProbes, count: 1))[0].Tracker;
        var host = await StartHostAsync(peer, services =>
            services.Configure<PresenceTrackerOptions>(options => options.Hocon += $"{RareProbes}presence.lease-handover-timeout = 4s\n")
        );
        await Time.RunAsync(host.Tracker.TrackAsync(Room, "bot", LongLease));
        InMemoryTransport.Of(peer).LosesFrames = true;
        host.BeginStop();
        await Time.AdvanceAsync(Seconds(6));

        var stopped = host.StopAsync();

        // The node still waits 3 s for the silent peer's acknowledgments.
        Assert.InRange(await Time.UntilAsync(() => stopped.IsCompleted), TimeSpan.Zero, Seconds(4.6));
    }

    [Fact]
    public async Task A_node_that_sees_an_expiry_late_returns_the_last_renewal_as_the_last_seen_time()
    {
        var nodes = await StartClusterAsync(RareProbes, count: 2);
        var (holder, peer, renewedAt) = (nodes[0].Tracker, nodes[1].Tracker, Time.GetUtcNow());
        await holder.TrackAsync(Room, "bot", Owner.Lease(Seconds(10)));
        await Time.AdvanceAsync(Seconds(9.9));

        InMemoryTransport.Of(holder).Partition(InMemoryTransport.Of(peer));
        await Time.AdvanceAsync(Seconds(2.5));
        InMemoryTransport.Of(holder).Heal(InMemoryTransport.Of(peer));
        await Time.AdvanceAsync(Seconds(5));

        Assert.All([holder, peer], node => Assert.Equal(renewedAt, node.LastSeen("bot")!.Value, Seconds(0.1)));
    }

    private static long WritesOf(Tracker node) => node.Nodes.Single(status => status.IsSelf).Contexts.Sum(context => (long)context);

    // The receiver is the newest node.
    private async Task<(Tracker Reader, Tracker Holder, Tracker Receiver)> StartAsync()
    {
        var nodes = (await StartClusterAsync(count: 2)).Select(node => node.Tracker).ToArray();
        var receiver = await StartPeerAsync(nodes[0], hocon: "");
        await nodes[1].TrackAsync(Room, "bot", LongLease);
        await Time.AdvanceAsync(Seconds(5));
        return (nodes[0], nodes[1], receiver);
    }

    private async Task<Tracker> StartPeerAsync(Tracker seed, string hocon)
    {
        var peer = StartNode(options => options.Seeds.Add(seed.Self.Address), hocon).Tracker;
        await Time.AdvanceAsync(Seconds(5));
        return peer;
    }

    private async Task<ConcurrentQueue<TopicDiff>> RecordAsync(Tracker node)
    {
        var (room, diffs) = (DisposeAfterTest(await node.SubscribeAsync(Room)), new ConcurrentQueue<TopicDiff>());
        _ = ReadAsync();
        return diffs;

        async Task ReadAsync()
        {
            await foreach (var diff in room.Diffs())
                diffs.Enqueue(diff);
        }
    }

    private sealed class RecordingHandler : IPresenceHandler
    {
        public ConcurrentQueue<(PresenceEventKind, KeyChange)> Events { get; } = new();

        public PresenceHandlerScope Scope => PresenceHandlerScope.OwnNode;

        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            Events.Enqueue((change.Kind, key));
            return ValueTask.CompletedTask;
        }
    }
}
