namespace PresenceTracker.Simulator.Workloads;

/// <summary>A caller who enters a room if it has a free seat, as a hub with an admission rule does.</summary>
/// <param name="ruleTime">How long the rule runs.</param>
internal sealed class Newcomer(SimulatedNode node, string room, string key, int seats, TimeSpan ruleTime) : RoomClaim(room)
{
    private readonly MonotonicTime _began = node.Cluster.Events.Now;

    public SimulatedNode Node => node;

    /// <summary>Null until the call has returned.</summary>
    public bool? IsAdmitted { get; private set; }

    /// <summary>The time until the rule began.</summary>
    public TimeSpan Waited { get; private set; }

    private PresenceId Id => new(Room, key, $"connection:{key}");

    public override void OnGranted() =>
        node.Call(() =>
        {
            Waited = node.Cluster.Events.Now - _began;
            var hasSeat = node.ShardOf(Room).View.Topic(Room).KeyCount < seats;
            var track = new WriteOperation.Track(Id, node.NextRef(), Meta.Empty, default, OrUpdate: false);
            node.Schedule(ruleTime, hasSeat ? () => Write(track, then: () => End(isAdmitted: true)) : () => End(isAdmitted: false));
        });

    public override void OnRejected() => throw new InvalidOperationException($"{node} has rejected the claim of {key}");

    public void Leave(Action then) => Write(new WriteOperation.Untrack(Id, RemovalCause.Untracked), then);

    private void Write(WriteOperation write, Action then) =>
        node.Tell(node.ShardOf(Room).Name, new SimulatedRequest(node, [write], _ => then()));

    private void End(bool isAdmitted)
    {
        IsAdmitted = isAdmitted;
        node.Tell(Part.Admission, new ClaimReleased(this));
    }
}
