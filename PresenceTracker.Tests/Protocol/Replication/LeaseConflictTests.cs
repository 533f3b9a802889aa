using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>What a holder does with a write that arrives late, and with a peer's copy of its lease that has a higher term.</summary>
public sealed class LeaseConflictTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly PresenceId Lease = new(Room, "alice", "lease:http");
    private static readonly Meta Own = Metas.From(new { from = "own" });
    private static readonly Meta Foreign = Metas.From(new { from = "peer" });

    private CoreDriver _core = WithPeer();

    [Fact]
    public void Holder_yields_to_a_copy_with_later_writes()
    {
        Write(Track(Own));

        var effects = ReceiveCopy(LeaseStamps.All(_core.Clock.Next()));

        Assert.Contains(new ReplicationEffect.EndedAutomatically(Lease), effects);
    }

    [Fact]
    public void Holder_with_the_later_write_takes_the_next_term_and_keeps_its_ref()
    {
        var earlier = LeaseStamps.All(_core.Clock.Next());
        var tracked = Write(Track(Own)).Presence!;

        var reclaimed = Reclaim(ReceiveCopy(earlier));

        Assert.Equal((3, tracked.Ref, $"{Own}"), (reclaimed.Term, reclaimed.Ref, $"{reclaimed.Meta}"));
    }

    [Fact]
    public void Later_renewal_keeps_the_later_meta_and_visibility_of_the_other_copy()
    {
        Write(Track(Own));
        var between = LeaseStamps.All(_core.Clock.Next());
        Write(Track(Own) with { OrUpdate = false });

        var reclaimed = Reclaim(ReceiveCopy(between, isInvisible: true));

        Assert.Equal(($"{Foreign}", true), ($"{reclaimed.Meta}", reclaimed.IsInvisible));
    }

    [Fact]
    public void Late_update_survives_a_later_renewal_but_not_a_later_update()
    {
        Write(Track(Own));
        var (first, second) = (_core.Clock.Next(), _core.Clock.Next());
        Write(Track(Own) with { OrUpdate = false });

        Write(new WriteOperation.Update(Lease, "second", Foreign) { NotAfter = second });
        var result = Write(new WriteOperation.Update(Lease, "first", Meta.Empty) { NotAfter = first });

        Assert.Equal($"{Foreign}", $"{result.Presence!.Meta}");
    }

    [Fact]
    public void Late_end_keeps_a_later_renewal()
    {
        Write(Track(Own));
        var began = _core.Clock.Next();
        Write(Track(Own));

        Assert.Equal(TrackStatus.AlreadyTracked, Write(new WriteOperation.EndLease(Lease) { NotAfter = began }).Result.Status);
    }

    [Fact]
    public void Track_without_a_visibility_does_not_show_a_user_that_an_earlier_copy_hides()
    {
        var earlier = LeaseStamps.All(_core.Clock.Next());
        Write(Track(Own));

        var reclaimed = Reclaim(ReceiveCopy(earlier, isInvisible: true));

        Assert.Equal(($"{Own}", true), ($"{reclaimed.Meta}", reclaimed.IsInvisible));
    }

    [Fact]
    public void Holder_sends_an_end_on_to_an_older_copy_that_it_lists()
    {
        ReceiveCopy(LeaseStamps.All(_core.Clock.Next()));
        Write(Track(Own));

        var effects = _core.Write(new WriteOperation.EndLease(Lease));

        Assert.Equal(Lease, effects.OfType<ReplicationEffect.LogLeaseEnds>().Single().Ends.Single().Id);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Update_after_a_missed_end_is_forwarded_only_to_a_lease_that_was_tracked_again_before_it(bool isTrackedBefore)
    {
        Write(Track(Meta.Empty));
        var (endedAt, beforeUpdate) = (_core.Clock.Next(), _core.Clock.Next());
        var updated = Write(new WriteOperation.Update(Lease, "updated", Own));
        Write(new WriteOperation.EndLease(Lease) { NotAfter = endedAt });

        var effects = ReceiveCopy(LeaseStamps.All(isTrackedBefore ? beforeUpdate : _core.Clock.Next()));

        var forwarded = effects.OfType<ReplicationEffect.ForwardLeaseCall>().ToList();
        Assert.Equal(isTrackedBefore ? 1 : 0, forwarded.Count);
        foreach (var (holder, call) in forwarded)
        {
            Assert.Equal(Other, holder);
            Assert.Equal(updated.Lease!.Stamps.Meta, call.NotAfter!.Value);
            Assert.Equal($"{Own}", $"{Assert.IsType<LeaseCall.Update>(call).Meta}");
        }
    }

    [Fact]
    public void Change_of_visibility_does_not_take_an_ended_lease_over_from_a_silent_holder()
    {
        var copy = Diffs(ReceiveCopy(LeaseStamps.All(_core.Clock.Next()))).Single().After.Single();
        Write(new WriteOperation.EndLease(Lease));

        var takeover = Track(Foreign) with
        {
            IsInvisible = true,
            Predecessor = new(copy) { SuppliesMeta = true },
        };

        Assert.Equal(TrackStatus.NotTracked, Write(takeover).Result.Status);
    }

    [Theory]
    [InlineData(-1, TrackStatus.AlreadyTracked)]
    [InlineData(1, TrackStatus.Untracked)]
    public void Node_that_started_alone_an_hour_behind_ends_only_what_is_older_than_the_end(int seconds, TrackStatus expected)
    {
        _core = new CoreDriver();
        var trackedAt = new LeaseStamp(_core.Clock.Next().Ticks) + TimeSpan.FromHours(1);
        Write(Track(Own));
        _core.Advance(Minute);
        _core.Clock.Observe(trackedAt + Minute);

        var end = new WriteOperation.EndLease(Lease) { NotAfter = trackedAt + TimeSpan.FromSeconds(seconds) };

        Assert.Equal(expected, Write(end).Result.Status);
    }

    private static WriteOperation.Track Track(Meta meta) => new(Lease, "own", meta, TimeSpan.Zero, OrUpdate: true, Minute);

    private List<ReplicationEffect> ReceiveCopy(LeaseStamps stamps, bool isInvisible = false)
    {
        var copy = new Presence(PeerReplica, 1, Lease, "peer", Foreign, TimeSpan.Zero, term: 2)
        {
            Stamps = stamps,
            IsInvisible = isInvisible,
        };
        return _core.Feed(new GossipEffect.DeliverChanges(new ReplicaChanges(PeerReplica, 0, 1, 1, 1, [copy], []), Other, PushNumber: 1));
    }

    private Presence Reclaim(List<ReplicationEffect> effects)
    {
        var id = Assert.Single(effects.OfType<ReplicationEffect.ReclaimLeases>().SelectMany(reclaim => reclaim.Ids));
        return Write(new WriteOperation.Reclaim(id, "merged")).Presence!;
    }

    private WriteResult Write(WriteOperation operation) => _core.Write(operation).OfType<ReplicationEffect.Written>().Single().Results[0];
}
