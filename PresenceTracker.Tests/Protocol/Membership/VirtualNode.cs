using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Nodes;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>One process of a <see cref="VirtualCluster"/>. It runs the membership protocol and records its effects.</summary>
internal sealed class VirtualNode(VirtualCluster cluster, MembershipOptions options, NodeId self, Prng prng) : VirtualPart(cluster.Events)
{
    private readonly MonitorPart _part = new(options, self, prng);
    private readonly MembershipOrder _order = new(options);

    public MembershipCore Core => _part.Core;

    public string Address => self.Address;

    public ulong ProcessId => self.Incarnation.ProcessId;

    public bool IsKilled { get; set; }

    /// <summary>The recorded effects, except messages and timers.</summary>
    public List<MembershipEffect> Events { get; } = [];

    public StopCause? StopCause => Events.OfType<MembershipEffect.StopNode>().SingleOrDefault()?.Cause;

    protected override bool IsAlive => !IsKilled;

    public IEnumerable<string> MembersIn(MemberState state) =>
        Core.Members.Where(view => view.State == state).Select(view => view.Node.Address);

    public void Feed(MembershipInput input) => Deliver(input);

    public override void Tell(Part part, object message)
    {
        if (message is MembershipEffect decided)
            Record(decided);
    }

    public override void Execute(object effect)
    {
        if (effect is MembershipEffect.SendMessage(var to, var message))
        {
            cluster.Send(Address, to, message);
        }
        else
        {
            Record((MembershipEffect)effect);
        }
    }

    protected override void Receive(object message) => _part.Receive((MembershipInput)message, this);

    private void Record(MembershipEffect effect)
    {
        _order.Check(effect, Now);
        Events.Add(effect);
    }
}
