namespace PresenceTracker.Simulator.Workloads;

/// <summary>A caller who enters a room if it has a free seat and a free name, as a hub with an admission rule does.</summary>
/// <param name="ruleTime">How long the rule runs.</param>
internal sealed class Newcomer(SimulatedNode node, string room, string key, int seats, TimeSpan ruleTime) : RoomClaim(room)
{
    private readonly MonotonicTime _began = node.Cluster.Events.Now;

    public SimulatedNode Node => node;

    public string Key => key;

    /// <summary>If not null, a meta that must be unique in the room. A member can enter again to get it.</summary>
    public Meta? Name { get; init; }

    /// <summary>Null until the call has returned.</summary>
    public bool? IsAdmitted { get; private set; }

    /// <summary>The time until the rule began.</summary>
    public TimeSpan Waited { get; private set; }

    private PresenceId Id => new(Room, key, $"connection:{key}");

    public override void OnGranted() =>
        node.Call(() =>
        {
            Waited = node.Cluster.Events.Now - _began;
            var (members, now) = (node.ShardOf(Room).View.Topic(Room), node.Cluster.Events.Now.Ticks);
            var isAllowed = members.KeyCount < seats && (Name is null || !members.Any(member => member.Meta.StructurallyEquals(Name)));
            var track = new WriteOperation.Track(Id, node.NextRef(), Name ?? Meta.Empty, default, OrUpdate: true)
            {
                Place = new(JoinedAt: now, MetaSetAt: now, AdmittedAt: now),
            };
            node.Schedule(ruleTime, isAllowed ? () => Write(track, then: () => End(isAdmitted: true)) : () => End(isAdmitted: false));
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
