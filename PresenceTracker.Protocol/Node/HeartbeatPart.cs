using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>Replicates presences between nodes: runs <see cref="GossipCore"/>, and routes its effects to the node's other actors.</summary>
internal sealed class HeartbeatPart(GossipOptions options, NodeId self, Prng prng)
{
    private readonly List<GossipEffect> _effects = [];

    public GossipCore Core { get; } = new(options, self, prng);

    /// <summary>This node, with its current incarnation.</summary>
    public NodeId Self { get; private set; } = self;

    public void Receive(object message, IPartContext context)
    {
        if (message is MembershipEffect.IncarnationRaised(_, var raised))
        {
            Self = raised;
            return;
        }

        if (message is not GossipInput input)
            throw InvariantViolationException.UnknownMessage(this, message);

        Core.Handle(input, context.Now, _effects);
        foreach (var effect in _effects)
        {
            Execute(effect, context);
        }

        _effects.Clear();
    }

    private void Execute(GossipEffect effect, IPartContext context)
    {
        switch (effect)
        {
            case GossipEffect.ScheduleTimer(var timer, var after):
                context.Schedule(new GossipInput.TimerFired(timer), after);
                break;
            case GossipEffect.Publish:
                context.Tell(Part.Overlay, effect);
                break;
            case GossipEffect.DeliverChanges delivery:
                context.Tell(Part.Shard0 + delivery.Changes.Replica.Shard, delivery);
                break;
            case GossipEffect.ServePull pull:
                context.Tell(Part.Shard0 + pull.Replica.Shard, pull);
                break;
            case GossipEffect.ShowWhenCaughtUp target:
                context.Tell(Part.Shard0 + target.Shard, target);
                break;
            case GossipEffect.EndLeaveGraces:
                for (var shard = 0; shard < options.ShardCount; shard++)
                {
                    context.Tell(Part.Shard0 + shard, effect);
                }

                break;
            case GossipEffect.BecameSynced or GossipEffect.IdleStateHashChanged or GossipEffect.UnknownReplicaSeen:
                context.Tell(Part.Coordinator, effect);
                break;
            default:
                context.Execute(effect);
                break;
        }
    }
}
