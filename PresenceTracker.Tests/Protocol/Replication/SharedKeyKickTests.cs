using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>Tests the kick of a key that has thousands of presences on another node.</summary>
public sealed class SharedKeyKickTests
{
    /// <summary>Counts allocated bytes. Comparing a non-ASCII owner allocates a string, so they include each comparison.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Work_of_a_kick_grows_linearly_with_the_held_presences(bool isInvisible)
    {
        var (few, many) = (BytesToKick(500), BytesToKick(2_000));

        // Four times the presences take 4 times the work if it is linear, and 16 times if it is quadratic.
        Assert.InRange(many, few, 7 * few);

        long BytesToKick(int count)
        {
            var (core, kick) = WithSharedKey(count, isInvisible);
            core.Feed(new MembershipEffect.NodeDown(Other));
            Assert.Empty(Leaves(core.Advance(TimeSpan.FromMinutes(1))));

            var before = GC.GetAllocatedBytesForCurrentThread();
            var effects = core.Write(kick);
            var bytes = GC.GetAllocatedBytesForCurrentThread() - before;

            Assert.Equal(Enumerable.Repeat(LeaveReason.Removed, count), Leaves(effects));
            return bytes;
        }
    }

    [Fact]
    public void Kicked_presences_are_not_held_if_their_node_fails_before_it_ends_them()
    {
        var (core, kick) = WithSharedKey(100, isInvisible: false);
        Assert.Empty(Leaves(core.Write(kick)));

        core.Feed(new MembershipEffect.NodeDown(Other));

        Assert.Equal(Enumerable.Repeat(LeaveReason.NodeDown, 100), Leaves(core.Advance(TimeSpan.Zero)));
    }

    private static (CoreDriver Core, WriteOperation[] Kick) WithSharedKey(int count, bool isInvisible)
    {
        var presences = Enumerable
            .Range(1, count)
            .Select(dot => new Presence(PeerReplica, (ulong)dot, IdOf(dot), $"r{dot}", Meta.Empty, TimeSpan.FromHours(1))
            {
                IsInvisible = isInvisible,
            })
            .ToImmutableArray();
        var (core, last) = (WithPeer(), (ulong)count);
        core.Feed(
            new GossipEffect.DeliverChanges(new ReplicaChanges(PeerReplica, 0, last, last, last, presences, []), Other, PushNumber: 1)
        );
        return (core, [.. presences.Select(presence => new WriteOperation.Untrack(presence.Id, RemovalCause.Removed, "spam"))]);

        static PresenceId IdOf(int number) => new(Room, "guest", $"connection:café-{number:d4}");
    }

    private static IEnumerable<LeaveReason> Leaves(List<ReplicationEffect> effects) =>
        from publish in effects.OfType<ReplicationEffect.Publish>()
        from diff in publish.Batch.AllDiffs
        from leave in diff.Leaves
        select leave.Reason;
}
