using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>Runs the membership core, and passes its decisions to the coordinator.</summary>
/// <param name="rejoining">Counts the presences of a node for <see cref="RejoinGrace"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonitorPart(MembershipOptions options, NodeId self, Prng prng, Func<NodeId, int>? rejoining = null)
{
    private readonly List<MembershipEffect> _effects = [];

    public MembershipCore Core { get; } = new(options, self, prng);

    public void Receive(MembershipInput input, IPartContext context)
    {
        Core.Handle(input, context.Now, _effects);
        foreach (var effect in _effects)
        {
            switch (effect)
            {
                case MembershipEffect.ScheduleTimer(var timer, var after):
                    context.Schedule(new MembershipInput.TimerFired(timer), after);
                    break;
                case MembershipEffect.SendMessage or MembershipEffect.ReportViolation:
                    context.Execute(effect);
                    break;
                case MembershipEffect.NodeRemoved removed:
                    context.Tell(Part.Coordinator, RejoinGrace.AddTo(removed, rejoining?.Invoke(removed.Node) ?? 0));
                    break;
                default:
                    context.Tell(Part.Coordinator, effect);
                    break;
            }
        }

        _effects.Clear();
        if (input is MembershipInput.LeaveRequested)
            context.Tell(Part.Coordinator, new CoordinatorMessage.LeaveSent());
    }
}
