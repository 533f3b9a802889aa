namespace PresenceTracker.Simulator.Workloads;

/// <summary>The users of a <see cref="StallSimulation"/>. Each is always connected, or back within its leave grace or lease.</summary>
internal static class StallUsers
{
    public const ulong Group = 1;

    private const string Room = "room";

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    public static void Connect(string key, SimulatedNode node) =>
        Write(node, new WriteOperation.Track(new(Room, key, OwnerOf(key, node)), node.NextRef(), Meta.Empty, Grace, OrUpdate: false));

    /// <summary>The user loses the connection to one node, and connects to the other two seconds later.</summary>
    public static void Move(string key, SimulatedNode from, SimulatedNode to)
    {
        from.Tell(Part.Shard0, new SimulatedOwnerGone(from, OwnerOf(key, from), shard: 0, isConnectionLost: true, _ => { }));
        to.Schedule(TimeSpan.FromSeconds(2), () => Connect(key, to));
    }

    /// <summary>Tracks a short lease, whose renewal the node reads only after its stall.</summary>
    public static void Lease(SimulatedNode node, TimeSpan stall)
    {
        Renew(Grace);
        node.Schedule(stall, () => Renew(TimeSpan.FromHours(1)));

        void Renew(TimeSpan lease) =>
            Write(
                node,
                new WriteOperation.Track(new(Room, "device", "lease:device"), node.NextRef(), Meta.Empty, default, OrUpdate: true, lease)
            );
    }

    private static string OwnerOf(string key, SimulatedNode node) => $"connection:{key}.{node.Slot}";

    private static void Write(SimulatedNode node, WriteOperation write) =>
        node.Tell(Part.Shard0, new SimulatedRequest(node, [write], _ => { }));
}
