using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>Invisible presences in one shard: their leave grace, and the takeover of their leases.</summary>
public sealed class InvisiblePresenceTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    [Fact]
    public void A_user_who_reconnects_invisibly_leaves_when_the_grace_ends_as_if_they_had_not_returned()
    {
        var core = new CoreDriver();
        core.Track("ann", Grace);
        core.Write(new WriteOperation.Disconnect(Id("ann")));

        Assert.Empty(Diffs(core.Write(TrackInvisible(Id("ann") with { Owner = "connection:c2" }))));

        Assert.Equal(LeaveReason.ConnectionLost, Assert.Single(Assert.Single(Diffs(core.Advance(Grace))).Leaves).Reason);
    }

    [Fact]
    public void A_presence_that_becomes_invisible_during_its_leave_grace_still_ends_on_time()
    {
        var core = new CoreDriver();
        core.Track("ann", Grace);
        core.Write(new WriteOperation.Disconnect(Id("ann")));
        core.Advance(Grace / 2);
        core.Write(new WriteOperation.SetInvisible(Id("ann"), "r2", IsInvisible: true, Since: 0));

        var effects = core.Advance(Grace / 2);

        Assert.Contains(new ReplicationEffect.EndedAutomatically(Id("ann")), effects);
        Assert.Empty(Diffs(effects));
    }

    [Fact]
    public void An_invisible_lease_stays_invisible_when_it_is_taken_over_from_a_silent_holder()
    {
        var id = Id("ann") with { Owner = "lease:http" };
        var held = new Presence(PeerReplica, 1, id, "r1", Meta.Empty, TimeSpan.Zero, term: 1) { IsInvisible = true };
        var renewal = new WriteOperation.Track(id, "r2", Meta.Empty, TimeSpan.Zero, OrUpdate: false, Lease: TimeSpan.FromHours(1));

        var takeover = new WriteSteps(new NodeDirectory(Self), _ => [held])
            .Write([renewal], new TrackResult?[1])
            .OfType<WriteStep.Local>()
            .First();

        var written = new CoreDriver().Write([.. takeover.Operations]).OfType<ReplicationEffect.Written>().Single();
        Assert.True(Assert.Single(written.Results).Presence!.IsInvisible);
    }

    private static WriteOperation.Track TrackInvisible(PresenceId id) =>
        new(id, $"invisible {id.Key}", Meta.Empty, Grace, OrUpdate: false) { IsInvisible = true };
}
