namespace PresenceTracker.Simulator.Workloads;

/// <summary>A caller who enters a room if it has a free seat and a free name, as a hub with an admission rule does.</summary>
/// <param name="ruleTime">How long the rule runs.</param>
internal sealed class Newcomer(SimulatedNode node, string room, string key, int seats, TimeSpan ruleTime)
    : RoomCall(room, idleTimeout: TimeSpan.FromMinutes(2))
{
    private readonly MonotonicTime _began = node.Cluster.Events.Now;
    private RoomPresence? _seat;

    public SimulatedNode Node => node;

    public string Key => key;

    /// <summary>If not null, a meta that must be unique in the room. A member can enter again to get it.</summary>
    public Meta? Name { get; init; }

    /// <summary>Null until the call has returned.</summary>
    public bool? IsAdmitted { get; private set; }

    /// <summary>The time until the rule began.</summary>
    public TimeSpan Waited { get; private set; }

    public static RoomPresence MemberOf(SimulatedNode node, string key, Meta meta)
    {
        var now = SimulatedTable.UtcNowOf(node);
        return new(key, $"connection:{key}", meta, new(JoinedAt: now, MetaSetAt: now, AdmittedAt: now), default, SinceUnixSeconds: 0);
    }

    public static void Track(SimulatedNode node, string room, RoomPresence member, Action then)
    {
        var id = new PresenceId(room, member.Key, member.Owner);
        Write(
            node,
            room,
            new WriteOperation.Track(id, node.NextRef(), member.Meta, default, OrUpdate: true) { Place = member.Place },
            then
        );
    }

    public override void OnTurn(RoomTurn turn)
    {
        Waited = node.Cluster.Events.Now - _began;
        var isNameFree = Name is null || !turn.ReadMembers().Any(member => member.Meta.StructurallyEquals(Name));
        _seat = turn.ReadMembers().KeyCount < seats && isNameFree ? MemberOf(node, key, Name ?? Meta.Empty) : null;
        RoomDecision decision = _seat is null ? new RoomDecision.Keep() : new RoomDecision.Admit(_seat);
        node.Schedule(ruleTime, () => node.Tell(Part.Rooms, new RoomDecided(turn, decision)));
    }

    public override void OnCompleted(RoomOutcome outcome)
    {
        if (outcome != RoomOutcome.Applied)
            throw new InvalidOperationException($"The entry of {key} on {node} has ended with {outcome}");

        node.Call(_seat is null ? End : () => Track(node, Room, _seat, then: End));
    }

    public void Leave(Action then) =>
        Write(node, Room, new WriteOperation.Untrack(new(Room, key, _seat!.Owner), RemovalCause.Untracked), then);

    private static void Write(SimulatedNode node, string room, WriteOperation write, Action then) =>
        node.Tell(node.ShardOf(room).Name, new SimulatedRequest(node, [write], _ => then()));

    private void End()
    {
        IsAdmitted = _seat is not null;
        node.Tell(Part.Rooms, new RoomReleased(this));
    }
}
