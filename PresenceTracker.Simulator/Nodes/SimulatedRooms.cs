namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that holds the states of rooms, and keeps what it publishes for readers.</summary>
internal sealed class SimulatedRooms(SimulatedNode node) : SimulatedTable(node, Part.RoomStates)
{
    private readonly RoomStatesPart _part = new(
        node.StartedAs,
        bytesMax: long.MaxValue / 2,
        PagesOf(node),
        () => UtcNowOf(node),
        room => node.Shards.Count > 0 && node.ShardOf(room).View.Topic(room).MetaCount > 0
    );

    private readonly SortedDictionary<string, RoomValue> _published = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _closedAt = new(StringComparer.Ordinal);

    public bool IsLoaded { get; private set; }

    /// <summary>The rooms that had a state when the node became ready.</summary>
    public ImmutableArray<string> LoadedRooms { get; private set; } = [];

    public long Bytes => _part.Bytes;

    public RoomValue this[string room] => _published.GetValueOrDefault(room, RoomValue.None);

    /// <summary>The stamp of the latest close that this node has seen, even if it has removed the row since.</summary>
    public long LastClosedAt(string room) => _closedAt.GetValueOrDefault(room);

    public override void Execute(object effect)
    {
        if (effect is RoomPublished(var room, var value))
        {
            Node.Cluster.Trace.Write(Node, $"{room} is {value}");
            _published[room] = value;
            _closedAt[room] = Math.Max(LastClosedAt(room), value.ClosedAt);
        }
        else if (effect is RoomsLoaded)
        {
            IsLoaded = true;
            LoadedRooms = [.. _published.Where(room => !room.Value.HasEnded).Select(room => room.Key)];
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected override void Handle(object message) => _part.Receive(message, this);
}
