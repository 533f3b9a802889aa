using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests when a node sends its root hash, a digest of all its contexts, to peers in periodic rounds. A replica is the data that one shard
/// of one node writes, and a node's context for it is the sequence number up to which the node has applied it.
/// </summary>
public sealed class DigestRoundTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    // Without pushes, only digests spread changes, so every round sends them.
    private static readonly GossipOptions WithoutPushes = new() { PushEnabled = false };

    [Fact]
    public void Without_pushes_two_random_peers_get_a_root_hash_about_every_200_ms_during_changes()
    {
        var peers = Enumerable.Range(0, 20).Select(i => Node($"peer{i:00}", counter: 1_000)).ToArray();
        var core = Synced(WithoutPushes, peers);
        core.AddReplica(Replica(B), context: 0);
        core.Advance(10 * Second);

        var roots = core.RootRecipientsDuringChanges(Replica(B), from: 1, to: 100);

        Assert.InRange(roots.Count, 2 * 10_000 / 220, 2 * 10_000 / 180);
        Assert.Equal(20, roots.Distinct().Count());
        Assert.InRange(roots.GroupBy(peer => peer).Max(group => group.Count()), 5, 15);
        Assert.All(roots.Chunk(2), round => Assert.NotEqual(round[0], round[1]));
    }

    [Fact]
    public void With_pushes_two_random_peers_get_a_root_hash_about_once_a_second_during_changes()
    {
        var core = WithReplica(Replica(B), context: 0, B, C, D);
        core.Advance(10 * Second);

        Assert.InRange(core.RootRecipientsDuringChanges(Replica(B), from: 1, to: 100).Count, 2 * 8, 2 * 12);
    }

    [Fact]
    public void Peer_that_sent_its_root_hash_within_the_last_second_is_skipped()
    {
        var core = WithReplica(Replica(B), context: 0, B, C);
        core.Advance(10 * Second);
        var roots = new List<NodeId>();
        for (var i = 1ul; i <= 100; i++)
        {
            core.Receive(B, new GossipMessage.DigestRoot(Root: 12345, LastPush: 0, Synced: true));
            core.Receive(B, new GossipMessage.DigestEqual(Synced: true));
            roots.AddRange(core.RootRecipientsDuringChanges(Replica(B), i, i));
        }

        Assert.InRange(roots.Count(peer => peer == C), 8, 12);
        Assert.DoesNotContain(B, roots);

        Assert.InRange(core.RootRecipientsDuringChanges(Replica(B), from: 101, to: 130).Count(peer => peer == B), 2, 3);
    }

    [Fact]
    public void Peer_with_an_overdue_acknowledgement_gets_a_root_hash_every_round_until_it_acknowledges()
    {
        var core = WithReplica(Replica(Self), context: 0, B, C, D);
        core.Advance(10 * Second);
        core.Feed(new GossipInput.ContextMoved(Replica(Self), PositionAt(1)));
        var number = core.Push(Delta(Replica(Self), from: 0, to: 1)).Sent<GossipMessage.Push>(C).Single().Number;
        core.Receive(B, new GossipMessage.PushAck(number));
        core.Receive(D, new GossipMessage.PushAck(number));

        core.Advance(0.45 * Second);
        Assert.Equal(0ul, Assert.Single(core.Feed(new GossipInput.PeerTrusted(C)).Sent<GossipMessage.DigestRoot>()).LastPush);
        var asked = core.Advance(0.5 * Second).Sent<GossipMessage.DigestRoot>(C);
        core.Receive(C, new GossipMessage.PushAck(number));

        Assert.InRange(asked.Count, 2, 3);
        Assert.All(asked, root => Assert.Equal(number, root.LastPush));
        Assert.InRange(core.Advance(1.3 * Second).Sent<GossipMessage.DigestRoot>().Count, 2, 4);
    }

    [Fact]
    public void Round_interval_has_a_jitter_of_20_percent()
    {
        var core = Synced(WithoutPushes, B);
        core.AddReplica(Replica(B), context: 0);
        core.Advance(0.5 * Second);
        var gaps = new SortedSet<TimeSpan>();
        var last = core.Now;
        for (var i = 1ul; i <= 5_000; i++)
        {
            core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(i)));
            if (core.Advance(TimeSpan.FromMilliseconds(1)).Sent<GossipMessage.DigestRoot>().Count > 0)
            {
                gaps.Add(core.Now - last);
                last = core.Now;
            }
        }

        gaps.Remove(gaps.First());
        Assert.InRange(gaps.Min, TimeSpan.FromMilliseconds(159), TimeSpan.FromMilliseconds(185));
        Assert.InRange(gaps.Max, TimeSpan.FromMilliseconds(215), TimeSpan.FromMilliseconds(241));
    }

    [Fact]
    public void Rounds_stop_after_two_idle_seconds_and_resume_on_a_change()
    {
        var core = WithReplica(Replica(B), context: 0, B, C, D);
        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(1)));
        var root = Assert.Single(core.Advance(2.3 * Second).OfType<GossipEffect.IdleStateHashChanged>()).Root;

        Assert.NotNull(root);
        Assert.Empty(core.Advance(30 * Second).OfType<GossipEffect.SendMessage>());
        Assert.Null(
            Assert
                .Single(core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(2))).OfType<GossipEffect.IdleStateHashChanged>())
                .Root
        );
        Assert.NotEqual(root, Assert.Single(core.Advance(2.5 * Second).OfType<GossipEffect.IdleStateHashChanged>()).Root);
    }

    [Fact]
    public void Different_root_hash_on_a_probe_starts_an_exchange_and_resumes_the_rounds()
    {
        var core = Idle();

        Assert.Equal([B], core.Feed(new GossipInput.StateHashDiffers(B)).Receivers<GossipMessage.DigestRoot>());
        Assert.InRange(core.Advance(Second).Sent<GossipMessage.DigestRoot>().Count, 8, 14);
        Assert.Empty(core.Feed(new GossipInput.StateHashDiffers(D)));
    }

    [Fact]
    public void Context_change_resumes_the_rounds_within_one_interval()
    {
        var core = Idle(WithoutPushes);

        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(1)));

        Assert.NotEmpty(core.Advance(0.2 * Second).Sent<GossipMessage.DigestRoot>());
        Assert.InRange(core.Advance(1.6 * Second).Sent<GossipMessage.DigestRoot>().Count, 12, 22);
    }

    [Fact]
    public void Unequal_root_hash_speeds_up_digests_only_if_the_difference_is_confirmed_or_the_peer_is_silent()
    {
        var answered = Idle();
        var unanswered = Idle();
        var unequal = Idle();
        var root = new GossipMessage.DigestRoot(Root: 12345, LastPush: 0, Synced: true);

        answered.Receive(B, root);
        answered.Receive(B, new GossipMessage.DigestEqual(Synced: true));
        unanswered.Receive(B, root);
        unequal.Receive(B, root);
        unequal.Receive(B, new GossipMessage.DigestContexts(1, [0], [], Reply: true, Synced: true));

        Assert.InRange(Roots(answered), 1, 3);
        Assert.InRange(Roots(unanswered), 7, 12);
        Assert.InRange(Roots(unequal), 8, 14);

        static int Roots(CoreDriver core) => core.Advance(Second).Sent<GossipMessage.DigestRoot>().Count;
    }

    [Fact]
    public void Adding_or_removing_a_replica_or_adding_a_peer_resumes_the_rounds()
    {
        GossipInput[] inputs =
        [
            new GossipInput.ReplicaAdded(Replica(C), PositionAt(4)),
            new GossipInput.ReplicaRemoved(Replica(B)),
            new GossipInput.PeerUp(D),
        ];
        foreach (var input in inputs)
        {
            var core = Idle();
            core.Feed(input);
            Assert.InRange(core.Advance(Second).Sent<GossipMessage.DigestRoot>().Count, 8, 14);
        }
    }

    [Fact]
    public void Inputs_that_change_nothing_do_not_resume_the_rounds()
    {
        var core = Idle();
        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(0)));
        core.Feed(new GossipInput.ContextMoved(Replica(D), PositionAt(5)));
        core.Receive(B, new GossipMessage.DigestEqual(Synced: true));
        core.Receive(B, Contexts(bucket: 0, new ReplicaContext(Replica(B), 0)));

        Assert.Empty(core.Advance(5 * Second).OfType<GossipEffect.SendMessage>());
    }

    [Fact]
    public void Suspect_peer_is_excluded_from_rounds_and_gets_one_root_hash_per_second()
    {
        var core = Synced(WithoutPushes, B, C);
        core.AddReplica(Replica(B), context: 0);
        core.Feed(new GossipInput.PeerSuspected(B));

        var roots = core.RootRecipientsDuringChanges(Replica(B), from: 1, to: 50);

        Assert.Equal(5, roots.Count(peer => peer == B));
        Assert.InRange(roots.Count(peer => peer == C), 20, 30);
    }

    [Fact]
    public void No_rounds_run_before_the_core_is_started()
    {
        var core = new CoreDriver();
        core.Feed(new GossipInput.PeerUp(B));
        core.AddReplica(Replica(B), context: 4);

        Assert.Empty(core.Advance(10 * Second));
    }

    [Fact]
    public void A_timer_that_was_not_scheduled_is_ignored()
    {
        var core = Idle();
        GossipTimer[] timers =
        [
            new GossipTimer.Round(ulong.MaxValue),
            new GossipTimer.StalledPeersDue(ulong.MaxValue),
            new GossipTimer.AckDue(B, ulong.MaxValue),
            new GossipTimer.AckDue(D, 1),
            new GossipTimer.PullOverdue(Replica(B), ulong.MaxValue),
            new GossipTimer.SyncDue(ulong.MaxValue),
            new GossipTimer.DigestOverdue(B, ulong.MaxValue),
            new GossipTimer.DigestOverdue(D, 1),
        ];

        Assert.All(timers, timer => Assert.Empty(core.Feed(new GossipInput.TimerFired(timer))));
    }

    private static CoreDriver Idle(GossipOptions? options = null)
    {
        var core = Synced(options, B, C);
        core.AddReplica(Replica(B), context: 0);
        core.Advance(4.5 * Second);
        Assert.Empty(core.Advance(3 * Second).OfType<GossipEffect.SendMessage>());
        return core;
    }
}
