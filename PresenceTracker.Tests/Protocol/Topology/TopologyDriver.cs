namespace PresenceTracker.Tests.Protocol.Topology;

/// <summary>
/// Runs one <see cref="TopologyCore"/> on virtual time, and records its effects. The core chooses between sending to all peers (the full
/// mesh) and, in a cluster above the limit, to a few neighbors (the overlay).
/// </summary>
internal sealed class TopologyDriver : TimedCore<TopologyInput, TopologyEffect>
{
    private readonly List<TopologyEffect> _effects = [];

    public TopologyDriver(int limit) =>
        Core = new TopologyCore(
            new TopologyOptions
            {
                FullMeshLimit = limit,
                SettleTime = TimeSpan.FromSeconds(2),
                LeaveAfter = TimeSpan.FromSeconds(60),
            },
            Self,
            new Prng(1)
        );

    public static NodeId Self { get; } = Node(0);

    public TopologyCore Core { get; }

    public static NodeId Node(int number, ulong counter = 100) => new($"node{number}:1", new Incarnation(counter, (ulong)number + 1));

    public void FeedMembership(MembershipEffect effect) => Feed(new TopologyInput.FromMembership(effect));

    public void AddMembers(params int[] numbers)
    {
        foreach (var number in numbers)
        {
            FeedMembership(new MembershipEffect.NodeUp(new NodeRecord(Node(number), 1, [])));
        }
    }

    public void Leave(int number) => FeedMembership(new MembershipEffect.NodeRemoved(Node(number), LeaveReason.NodeLeft));

    public void Receive(int number, OverlayMessage message) => Feed(new TopologyInput.OverlayReceived(Node(number), message));

    public void Receive(int number, BroadcastMessage message) => Feed(new TopologyInput.BroadcastReceived(Node(number), message));

    /// <summary>Delivers a high-priority neighbor request from that node.</summary>
    public void ReceiveNeighborRequest(int number) => Receive(number, new OverlayMessage.NeighborRequest(1, NeighborPriority.High));

    /// <summary>Returns the recorded effects of that type, and clears all recorded effects.</summary>
    public T[] Take<T>()
        where T : TopologyEffect
    {
        T[] found = [.. _effects.OfType<T>()];
        _effects.Clear();
        return found;
    }

    /// <summary>Asserts that exactly one neighbor change was recorded, and returns its neighbors. Null means the full mesh.</summary>
    public NodeId[]? TakeNeighbors() => Assert.Single(Take<TopologyEffect.NeighborsChanged>()).Neighbors?.ToArray();

    protected override void Handle(TopologyInput input, List<TopologyEffect> effects)
    {
        Core.Handle(input, Now, effects);
        _effects.AddRange(effects.Where(effect => effect is not TopologyEffect.ScheduleTimer));
    }

    protected override (TopologyInput Fired, TimeSpan After)? TimerOf(TopologyEffect effect) =>
        effect is TopologyEffect.ScheduleTimer(var timer, var after) ? (new TopologyInput.TimerFired(timer), after) : null;
}
