namespace PresenceTracker.Tests.Library.Actors;

/// <summary>A node with two shards, and a peer that sends a topic to the wrong one.</summary>
public sealed class ForeignTopicTests() : VirtualTimeTest($"presence.shards = {ShardCount}")
{
    private const int ShardCount = 2;

    private static readonly NodeId Peer = new("127.0.0.1:2", new Incarnation(1, 2));

    [Fact]
    public async Task A_presence_sent_to_the_wrong_shard_is_ignored()
    {
        var home = StableHash.ShardOf(Room, ShardCount);
        for (var shard = 0; shard < ShardCount; shard++)
        {
            var actor = await ActorAsync($"shard-{shard}");
            actor.Tell(new MembershipEffect.NodeUp(new NodeRecord(Peer, 0, [])));
            actor.Tell(Presence(new ReplicaId(Peer, shard, 0)));
        }

        await SettleAsync();

        Assert.Equal(home, Assert.Single(Tracker.List(Room)).Replica.Shard);
        Assert.Equal([Room], Tracker.TopicsOf("alice"));
    }

    private static GossipEffect.DeliverChanges Presence(ReplicaId replica) =>
        new(
            new ReplicaChanges(
                replica,
                From: 0,
                To: 1,
                AsOf: 1,
                LatestVersion: 1,
                [new Presence(replica, 1, new PresenceId(Room, "alice", "connection:c1"), "r", Meta.Empty, TimeSpan.Zero)],
                []
            ),
            Peer,
            PushNumber: 1
        );
}
