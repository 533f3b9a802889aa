using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>Runs the state machine that tracks the cluster's members and detects failures, as one part (actor) of a node.</summary>
/// <remarks>Its decisions, such as that a node is down, go to the coordinator, which forwards them to the node's other parts.</remarks>
internal sealed class MonitorPart(MembershipOptions options, NodeId self, Prng prng)
{
    private readonly List<MembershipEffect> _effects = [];

    public MembershipCore Core { get; } = new(options, self, prng);

    /// <summary>The handshakes and probes carry its readings, because every pair of nodes exchanges those regularly.</summary>
    internal LeaseClock Clock { get; init; } = new();

    public void Receive(MembershipInput input, IPartContext context)
    {
        Core.Handle(input, context.Now, _effects);
        if (input is MembershipInput.MessageReceived(var from, var received) && Core.HasMemberAt(from))
            Clock.Synchronize(received.Clock);

        foreach (var effect in _effects)
        {
            switch (effect)
            {
                case MembershipEffect.ScheduleTimer(var timer, var after):
                    context.Schedule(new MembershipInput.TimerFired(timer), after);
                    break;
                case MembershipEffect.SendMessage send when CarriesClock(send.Message):
                    context.Execute(send with { Message = send.Message with { Clock = Clock.Announce() } });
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

    // A newcomer first waits for the cluster's time.
    private bool CarriesClock(MembershipMessage message) =>
        message is MembershipMessage.Welcome
        || (message is MembershipMessage.Hello or MembershipMessage.Ping or MembershipMessage.Ack && Clock.IsAnnounced);
}
