using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Topology;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// In a large cluster, each node talks to only a few neighbors, and these links form the overlay. This class runs
/// <see cref="TopologyCore"/>, which chooses them, for two other components (parts) of the node: gossip (<see cref="Part.Heartbeat"/>) and
/// membership (<see cref="Part.Monitor"/>). It reports the neighbors to both, and carries their broadcasts.
/// </summary>
/// <param name="encode">Encodes a broadcast: <see cref="ReplicaChanges"/> or a <see cref="MembershipMessage.Announcement"/>.</param>
/// <param name="decode">
/// Decodes another node's broadcast. Returns <see cref="ReplicaChanges"/> for presence changes. Any other result is a membership
/// announcement, which is passed unchanged to <see cref="Part.Monitor"/>. Null means a malformed broadcast, which is ignored.
/// </param>
internal sealed class OverlayPart(
    TopologyOptions options,
    NodeId self,
    Prng prng,
    Func<object, ImmutableArray<byte>> encode,
    Func<TopologyEffect.Deliver, object?> decode
)
{
    private readonly List<TopologyEffect> _effects = [];

    public TopologyCore Core { get; } = new(options, self, prng);

    public void Receive(object message, IPartContext context)
    {
        var input = message switch
        {
            TopologyInput topologyInput => topologyInput,
            GossipEffect.Publish(var changes) => new TopologyInput.Publish(encode(changes)),
            MembershipEffect.Broadcast(var announcement) => new TopologyInput.Publish(encode(announcement)),
            _ => throw InvariantViolationException.UnknownMessage(this, message),
        };
        Core.Handle(input, context.Now, _effects);
        foreach (var effect in _effects)
        {
            Execute(effect, context);
        }

        _effects.Clear();
    }

    private void Execute(TopologyEffect effect, IPartContext context)
    {
        switch (effect)
        {
            case TopologyEffect.ScheduleTimer(var timer, var after):
                context.Schedule(new TopologyInput.TimerFired(timer), after);
                break;
            case TopologyEffect.Deliver deliver:
                var payload = decode(deliver);
                if (payload is ReplicaChanges changes)
                    context.Tell(Part.Heartbeat, new GossipInput.BroadcastReceived(deliver.Via, changes));
                else if (payload is not null)
                    context.Tell(Part.Monitor, payload);
                break;
            case TopologyEffect.NeighborsChanged(var neighbors):
                context.Tell(Part.Heartbeat, new GossipInput.NeighborsChanged(neighbors));
                context.Tell(Part.Monitor, new MembershipInput.NeighborsChanged(neighbors));
                context.Execute(effect);
                break;
            default:
                context.Execute(effect);
                break;
        }
    }
}
