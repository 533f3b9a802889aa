using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>Runs the state machine that tracks the cluster's members and detects failures, as one part (actor) of a node.</summary>
/// <remarks>Its decisions, such as that a node is down, go to the coordinator, which forwards them to the node's other parts.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonitorPart(MembershipOptions options, NodeId self, Prng prng)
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
