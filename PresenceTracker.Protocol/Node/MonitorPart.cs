using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>Runs the membership core, and passes its decisions to the coordinator.</summary>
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
