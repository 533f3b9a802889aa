using PresenceTracker.Protocol.Handovers;

namespace PresenceTracker.Tests.Protocol.Handovers;

/// <summary>The waits of a stopping shard, with one peer that the test plays.</summary>
public sealed class ReplicationWaitsTests : IPartContext
{
    private static readonly NodeRecord Peer = new(new NodeId("b:1", new Incarnation(1, 2)), 1, [default]);

    private readonly PresenceSet _set = new(new ReplicaId(new NodeId("a:1", new Incarnation(1, 9)), 0, 0), new PresenceSetOptions());
    private readonly ReplicationWaits _waits = new(new HandoverPeers(() => [(Peer, MemberState.Up)]), firstToken: 7);
    private readonly List<HandoverMessage> _sent = [];

    MonotonicTime IPartContext.Now => default;

    [Fact]
    public void Catching_up_with_a_peer_ignores_its_answers_to_earlier_questions()
    {
        var replica = Peer.ReplicaOf(shard: 0);
        _waits.AddCatchUp(new ReplicationWait(_set.Self, Context: 0, Since: default, []));
        Assert.Empty(_waits.Poll(_set, now: default, this));
        _waits.OnProgress(Peer.Node, new(_set.Self, Context: 0));
        var question = Assert.Single(_sent.OfType<HandoverMessage.Offer>()).Token;

        _waits.OnProgress(Peer.Node, new(replica, Context: 0));
        _waits.OnAnswer(Peer.Node, new(question - 1, replica, Context: 0, Clock: default, IsStopping: false));
        Assert.Empty(_waits.Poll(_set, now: default, this));

        _waits.OnAnswer(Peer.Node, new(question, replica, Context: 0, Clock: default, IsStopping: false));
        Assert.Single(_waits.Poll(_set, now: default, this));
    }

    void IPartContext.Tell(Part part, object message) => _sent.Add(((SendHandoverMessage)message).Message);

    void IPartContext.Execute(object effect) => throw new NotSupportedException();

    void IPartContext.Schedule(object message, TimeSpan after) => throw new NotSupportedException();

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();
}
