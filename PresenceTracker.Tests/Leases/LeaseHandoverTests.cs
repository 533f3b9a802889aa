using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Tests.Timeouts;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Leases;

/// <summary>The leases of a node that stops with <see cref="PresenceTrackerOptions.LeaseHandover"/>.</summary>
public sealed class LeaseHandoverTests : VirtualHostsTest
{
    // A stalled node is not suspected.
    private const string RareProbes = "\npresence.membership.protocol-period = 10s\n";

    private static readonly Meta Away = Metas.From(new { status = "away" });

    [Fact]
    public async Task Leases_stay_listed_through_three_handovers_and_expire_on_time()
    {
        var nodes = (await StartClusterAsync(count: 2)).Select(node => node.Tracker).ToArray();
        var (reader, holder, trackedAt) = (nodes[0], nodes[1], Time.GetUtcNow());
        await holder.TrackManyAsync([
            .. Enumerable.Range(0, 300).Select(user => new TrackRequest(Room, $"{user}", Owner.Lease(Seconds(70)), Away)),
        ]);
        await holder.TrackInvisibleAsync(Room, "spy", LongLease, leaveGrace: Seconds(5));
        await Time.UntilAsync(() => reader.Count(Room).Keys == 300);
        await using var room = await reader.SubscribeAsync(Room);
        var firstGone = room.Diffs().FirstAsync(diff => diff.After.KeyCount < 300).AsTask();

        for (var restart = 0; restart < 3; restart++)
        {
            var next = StartNode(options => options.Seeds.Add(reader.Self.Address)).Tracker;
            await Time.AdvanceAsync(Seconds(5));
            await Time.RunAsync(holder.LeaveAsync());
            holder = next;
            Assert.All(reader.List(Room), presence =>
                Assert.Equal(
                    (next.Self, $"{Away}", trackedAt.ToUnixTimeSeconds()),
                    (presence.Node, $"{presence.Meta}", presence.SinceUnixSeconds)
                )
            );
        }

        await Time.AdvanceAsync(trackedAt + Seconds(69.9) - Time.GetUtcNow());
        Assert.False(firstGone.IsCompleted);
        Assert.InRange(await Time.UntilAsync(() => reader.Count(Room).Keys == 0), TimeSpan.Zero, Seconds(0.5));
        await Time.AdvanceAsync(Seconds(3));
        Assert.Equal(trackedAt, reader.LastSeen("7")!.Value, Seconds(0.5));
        Assert.Equal(Seconds(5), Assert.Single(reader.ListInvisible(Room)).LeaveGrace);
    }

    [Theory]
    [InlineData("\npresence.lease-handover = off\n", false)]
    [InlineData("", true)]
    public async Task Only_leases_outlive_their_node_and_only_with_the_option(string hocon, bool outlives)
    {
        var nodes = await StartClusterAsync(hocon, count: 2);
        var (stopping, peer) = (nodes[0].Tracker, nodes[1].Tracker);
        await stopping.TrackAsync(Room, "bot", LongLease);
        await stopping.TrackAsync(Room, "ann", Owner.Connection("ann"));

        await Time.RunAsync(stopping.LeaveAsync());
        await Time.AdvanceAsync(Seconds(4));

        Assert.Equal((outlives, false), (peer.IsOnline("bot"), peer.IsOnline("ann")));
    }

    [Fact]
    public async Task A_user_whose_lease_is_renewed_on_a_withdrawn_node_stays_listed()
    {
        var (host, peer) = await StartPairAsync();
        await using var room = await peer.SubscribeAsync(Room);
        var gone = room.Diffs().FirstAsync(diff => !diff.After.Contains("bot")).AsTask();

        host.BeginStop();
        for (var second = 0; second < 15; second++)
        {
            await Time.RunAsync(host.Tracker.TrackAsync(Room, "bot", Owner.Lease(Seconds(3))));
            await Time.AdvanceAsync(Seconds(1));
        }

        await Time.RunAsync(host.StopAsync());
        Assert.False(gone.IsCompleted);
        Assert.InRange(await Time.UntilAsync(() => gone.IsCompleted), Seconds(1), Seconds(2.1));
    }

    [Fact]
    public async Task A_renewal_on_a_withdrawn_node_takes_effect_although_the_receiver_is_unreachable()
    {
        var (stopping, receiver) = await WithdrawAsync();
        var third = StartNode(options => options.Seeds.Add(receiver.Self.Address)).Tracker;
        await Time.AdvanceAsync(Seconds(3));
        InMemoryTransport.Of(stopping).Partition(InMemoryTransport.Of(receiver));

        await Time.RunAsync(stopping.TrackOrUpdateAsync(Room, "bot", LongLease, Away));
        await Time.AdvanceAsync(Seconds(5));

        Assert.All([receiver, third], node => Assert.Equal($"{Away}", $"{Assert.Single(node.GetByKey(Room, "bot")).Meta}"));
    }

    // A reader that saw the end before the receiver's copy would show the key go, come back and go again.
    [Fact]
    public async Task A_postponed_end_stays_postponed_when_its_shard_crashes()
    {
        var nodes = await StartClusterAsync($"{RareProbes}presence.shards = 1\n");
        var (stopping, reader, receiver) = (nodes[0].Tracker, nodes[1].Tracker, nodes[2].Tracker);
        await Time.RunAsync(stopping.TrackAsync(Room, "bot", LongLease));
        await Time.AdvanceAsync(Seconds(1));

        // The reader does not confirm that it has the receiver's copy. If it is asked to take the lease, that takes another second.
        InMemoryTransport.Of(reader).LosesFrames = true;
        var left = stopping.LeaveAsync();
        await Time.AdvanceAsync(Seconds(1.2));
        await Time.RunAsync(receiver.UntrackAsync(Room, "bot", LongLease));
        nodes[0].System.ActorSelection($"{ActorPaths.Root}/shard-0").Tell(Crash.Delivery);
        await Time.AdvanceAsync(Seconds(0.5));
        Assert.Equal(stopping.Self, Assert.Single(reader.GetByKey("bot")).Node);

        InMemoryTransport.Of(reader).LosesFrames = false;
        await Time.RunAsync(left);
        await Time.AdvanceAsync(Seconds(1));
        Assert.False(reader.IsOnline("bot") || receiver.IsOnline("bot"));
    }

    [Fact]
    public async Task A_lease_goes_to_the_next_peer_if_its_receiver_accepts_it_and_then_stalls()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var stopping = StartNode(options => options.LoggerFactory = loggers, $"{RareProbes}akka.loglevel = WARNING\n").Tracker;
        var peer = StartNode(options => options.Seeds.Add(stopping.Self.Address), RareProbes).Tracker;
        await Time.AdvanceAsync(Seconds(5));
        var receiver = StartNode(options => options.Seeds.Add(peer.Self.Address), $"{RareProbes}presence.flush-window = 1s\n").Tracker;
        await stopping.TrackAsync(Room, "bot", LongLease);
        await Time.AdvanceAsync(Seconds(5));

        // This starts a flush window, so the receiver responds to the offer before it replicates the lease.
        await Time.RunAsync(receiver.TrackAsync(Room, "cat", LongLease));
        var left = stopping.LeaveAsync();
        await Time.AdvanceAsync(Seconds(0.1));
        InMemoryTransport.Of(receiver).LosesFrames = true;
        Assert.Equal([stopping.Self], HoldersOn(peer));

        // The node waits 3 s for an accepted lease to replicate, and only 1 s for an unanswered offer.
        Assert.InRange(await Time.UntilAsync(() => HoldersOn(peer).Contains(peer.Self)), Seconds(2.9), Seconds(8));
        await Time.RunAsync(left);
        await Time.AdvanceAsync(Seconds(1));
        Assert.Equal([peer.Self], HoldersOn(peer));
        Assert.Empty(WarningsIn(log));

        static IEnumerable<NodeId> HoldersOn(Tracker node) => node.GetByKey(Room, "bot").Select(presence => presence.Node);
    }

    [Fact]
    public async Task A_new_lease_is_on_a_peer_when_the_call_on_a_withdrawn_node_returns()
    {
        var (stopping, peer) = await WithdrawAsync();

        Assert.Equal(TrackStatus.Tracked, (await ResultAsync(stopping.TrackAsync(Room, "cat", LongLease))).Status);
        Assert.True(peer.IsOnline("cat"));
        await Time.RunAsync(stopping.UntrackAsync(Room, "cat", LongLease));
        Assert.False(peer.IsOnline("cat"));
        await Time.RunAsync(stopping.TrackAsync(Room, "cat", LongLease, Away));
        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal($"{Away}", $"{Assert.Single(peer.GetByKey(Room, "cat")).Meta}");
    }

    [Fact]
    public async Task Update_functions_on_a_withdrawn_node_apply_once_each()
    {
        var (stopping, peer) = await WithdrawAsync();
        Func<Meta, Meta> increment = meta => Metas.From(new Score(meta.As<Score>()!.Points + 1));

        var results = await ResultAsync(
            Task.WhenAll(Enumerable.Range(0, 5).Select(_ => stopping.UpdateAsync(Room, "bot", LongLease, increment)))
        );

        Assert.All(results, result => Assert.Equal(TrackStatus.Updated, result.Status));
        Assert.Equal(5, Assert.Single(peer.GetByKey<Score>(Room, "bot")).Meta.Points);
    }

    [Fact]
    public async Task Untracking_an_owner_ends_the_leases_that_were_handed_over_and_no_others()
    {
        var (stopping, peer) = await WithdrawAsync();
        await peer.TrackAsync(Room, "cat", LongLease);
        await Time.UntilAsync(() => stopping.IsOnline("cat"));

        Assert.Equal(1, await ResultAsync(stopping.UntrackAsync(LongLease)));

        Assert.Equal(["cat"], peer.List(Room).Keys);
    }

    [Fact]
    public async Task A_ban_during_the_handover_ends_the_lease_and_outlives_the_node()
    {
        var (host, peer) = await StartPairAsync();

        await Time.RunAsync(Task.WhenAll(host.Tracker.LeaveAsync(), host.Tracker.BanAsync("bot", TimeSpan.FromHours(1))));
        await Time.AdvanceAsync(Seconds(3));

        Assert.False(peer.IsOnline("bot"));
        Assert.NotNull(peer.FindBan(Room, "bot"));
    }

    [Fact]
    public async Task A_stream_of_new_leases_does_not_hold_up_the_withdrawal()
    {
        var (host, peer) = await StartPairAsync();

        host.BeginStop();
        for (var user = 0; user < 125; user++)
        {
            await Time.RunAsync(host.Tracker.TrackAsync(Room, $"{user}", LongLease));
            await Time.AdvanceAsync(Seconds(0.02));
        }

        Assert.False(host.Tracker.IsReady);
        Assert.Equal(126, peer.Count(Room).Keys);
    }

    [Theory]
    [InlineData("none", 0.1, false)]
    [InlineData("unreachable", 7.1, true)]
    [InlineData("running", 0.5, false)]
    public async Task A_warning_counts_the_leases_that_no_peer_took(string peer, double secondsMax, bool warns)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var stopping = StartNode(options => options.LoggerFactory = loggers, "\nakka.loglevel = WARNING\n").Tracker;
        var other = peer == "none" ? null : StartNode(options => options.Seeds.Add(stopping.Self.Address)).Tracker;
        await Time.AdvanceAsync(Seconds(5));
        await stopping.TrackManyAsync([new(Room, "bot", LongLease, Away), new("lobby", "cat", LongLease, Away)]);
        await Time.RunAsync(stopping.BanAsync("troll", TimeSpan.FromHours(1)));
        if (peer == "unreachable")
            InMemoryTransport.Of(stopping).Partition(InMemoryTransport.Of(other!));

        var left = stopping.LeaveAsync();

        Assert.InRange(await Time.UntilAsync(() => left.IsCompleted), TimeSpan.Zero, Seconds(secondsMax));
        await Time.AdvanceAsync(Seconds(1));
        var warnings = WarningsIn(log);
        Assert.Equal(warns ? 1 : 0, warnings.Count);
        Assert.All(warnings, text => Assert.Contains(" 2 leases", text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_second_warning_counts_only_the_leases_that_were_tracked_after_the_withdrawal()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        var peer = (await StartClusterAsync(RareProbes, count: 1))[0].Tracker;
        var host = await StartHostAsync(peer, services =>
            services
                .AddLogging(logging => logging.AddProvider(log))
                .Configure<PresenceTrackerOptions>(options => options.Hocon += $"{RareProbes}akka.loglevel = WARNING")
        );
        InMemoryTransport.Of(peer).LosesFrames = true;
        Task TrackAsync(params string[] keys) =>
            Time.RunAsync(host.Tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(Room, key, LongLease, Away))]));

        await TrackAsync("ann", "bob", "cat");
        host.BeginStop();
        await Time.UntilAsync(() => !host.Tracker.IsReady);
        await Time.RunAsync(host.Tracker.UntrackAsync(Room, "ann", LongLease));
        await TrackAsync("dan", "eve");
        await Time.RunAsync(host.StopAsync());

        Assert.Collection(
            WarningsIn(log),
            text => Assert.Contains(" 3 leases", text, StringComparison.Ordinal),
            text => Assert.Contains(" 2 leases", text, StringComparison.Ordinal)
        );
    }

    private static List<string> WarningsIn(RecordingLoggerProvider log) =>
        [.. log.Entries.Select(entry => entry.Text).Where(text => text.Contains("Failed to hand over", StringComparison.Ordinal))];

    private async Task<(JobHost Host, Tracker Peer)> StartPairAsync()
    {
        var peer = (await StartClusterAsync(count: 1))[0].Tracker;
        var host = await StartHostAsync(peer);
        await host.Tracker.TrackAsync(Room, "bot", LongLease);
        await Time.UntilAsync(() => peer.IsOnline("bot"));
        return (host, peer);
    }

    private async Task<(Tracker Stopping, Tracker Peer)> WithdrawAsync()
    {
        var (host, peer) = await StartPairAsync();
        host.BeginStop();
        await Time.UntilAsync(() => !host.Tracker.IsReady);
        return (host.Tracker, peer);
    }

    private sealed record Score(int Points);
}
