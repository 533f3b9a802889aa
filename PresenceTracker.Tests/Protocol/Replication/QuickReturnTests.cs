using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>A node returns before the shard has hidden its presences. They stay listed, although the shard's copy is outdated.</summary>
public sealed class QuickReturnTests
{
    [Fact]
    public void A_presence_that_turned_visible_does_not_join_before_the_copy_has_caught_up()
    {
        var set = new PresenceSet(Replica(Self), new PresenceSetOptions());
        var record = new NodeRecord(B, Refutation: 0, []);
        set.Replicas.NodeUp(record);
        set.Apply(ChunkWithOnly(dot: 1, isInvisible: true));
        Assert.Single(set.CompleteBatch().InvisibleDiffs);
        set.Replicas.NodeDown(B, now: default);
        set.Replicas.NodeReturned(record);

        set.Apply(ChunkWithOnly(dot: 3, isInvisible: false));
        Assert.Empty(set.CompleteBatch().Diffs);

        set.Replicas.ShowWhenCaughtUp(Replica(B), context: 3);
        set.Replicas.AdvanceVisibilityChanges(now: default);
        Assert.Equal(["ann"], Assert.Single(set.CompleteBatch().Diffs).KeysJoined);
    }

    private static ReplicaChanges ChunkWithOnly(ulong dot, bool isInvisible) =>
        Chunk(Replica(B), from: 0, to: dot, asOf: dot) with
        {
            Entries =
            [
                new(Replica(B), dot, new("room", "ann", "test:1"), $"ref{dot}", Meta.Empty, TimeSpan.Zero) { IsInvisible = isInvisible },
            ],
        };
}
