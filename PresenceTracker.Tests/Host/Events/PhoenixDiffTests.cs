using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.Tests.Host.Events;

/// <summary>Clients apply all joins of a diff and then all leaves. The result must equal that of applying the events in order.</summary>
public sealed class PhoenixDiffTests
{
    private static readonly Presence A1 = Of("a", "1");
    private static readonly Presence A2 = Of("a", "2");
    private static readonly Presence A3 = Of("a", "3");

    [Fact]
    public void A_join_followed_by_a_leave_cancels_out() =>
        Assert.True(DiffOf(PresenceEvent.Joined(A1), PresenceEvent.Left(A1, LeaveReason.Untracked)).IsEmpty);

    [Fact]
    public void A_leave_followed_by_a_rejoin_cancels_out() =>
        Assert.True(DiffOf(PresenceEvent.Left(A1, LeaveReason.NodeDown), PresenceEvent.Joined(A1)).IsEmpty);

    [Fact]
    public void Consecutive_updates_merge_into_one()
    {
        var diff = DiffOf(PresenceEvent.Updated(A1, A2), PresenceEvent.Updated(A2, A3));

        Assert.Equal(new PhoenixMeta(A3, A1), Assert.Single(diff.Joins));
        Assert.Same(A1, Assert.Single(diff.Leaves).Presence);
    }

    [Fact]
    public void A_join_followed_by_an_update_is_one_join()
    {
        var diff = DiffOf(PresenceEvent.Joined(A1), PresenceEvent.Updated(A1, A2));

        Assert.Equal(new PhoenixMeta(A2), Assert.Single(diff.Joins));
        Assert.Empty(diff.Leaves);
    }

    [Fact]
    public void Presences_are_grouped_by_key()
    {
        var diff = DiffOf(PresenceEvent.Joined(A1), PresenceEvent.Joined(Of("b", "9")), PresenceEvent.Joined(A2));

        Assert.Equal(["a", "a", "b"], diff.Joins.Select(meta => meta.Presence.Key));
    }

    private static PhoenixDiff DiffOf(params ImmutableArray<PresenceEvent> events) => new(events);

    private static Presence Of(string key, string @ref) =>
        new(
            new ReplicaId(new NodeId("n:1", new Incarnation(1, 1)), 0, 1),
            1,
            new PresenceId("t", key, "lease:http"),
            @ref,
            Meta.Empty,
            TimeSpan.Zero
        );
}
