namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that holds the rooms, carries its messages to other nodes, and keeps what it publishes for readers.</summary>
internal sealed class SimulatedRooms : SimulatedTable
{
    private readonly RoomTable _table;
    private readonly RoomsPart _part;
    private readonly SortedDictionary<string, RoomValue> _published = new(StringComparer.Ordinal);
    private readonly List<(string Room, RoomValue Value)> _history = [];

    public SimulatedRooms(SimulatedNode node)
        : base(node, Part.Rooms)
    {
        _table = new(bytesMax: long.MaxValue / 2, () => UtcNowOf(node), room => List(room).MetaCount > 0);
        _part = new(node.Directory, _table, PagesOf(node), List);
    }

    public bool IsLoaded { get; private set; }

    /// <summary>The rooms that were open when the node became ready.</summary>
    public ImmutableArray<string> LoadedRooms { get; private set; } = [];

    public long Bytes => _table.Bytes;

    public RoomValue this[string room] => _published.GetValueOrDefault(room, RoomValue.None);

    /// <summary>Returns every state of the room that this node's readers could see.</summary>
    public IEnumerable<string> PublishedLogs(string room) =>
        _history.Where(each => each.Room == room).Select(each => RoomContent.LogOf(each.Value)).OfType<string>();

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case SendRoomMessage(var to, var message):
                Node.Cluster.Network.Send(Node, to.Address, new RoomEnvelope(Node, Node.Directory.Self, message));
                break;
            case RoomPublished(var room, var value):
                Node.Cluster.Trace.Write(Node, $"{room} is {value}");
                _published[room] = value;
                _history.Add((room, value));
                break;
            case RoomForgotten(var room, _):
                _published.Remove(room);
                break;
            case RoomsLoaded:
                IsLoaded = true;
                LoadedRooms = [.. _published.Where(room => room.Value.IsOpen).Select(room => room.Key)];
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Handle(object message) =>
        _part.Receive(message is RoomEnvelope envelope ? new RoomMessageReceived(envelope.Sender, envelope.Message) : message, this);

    private TopicView List(string room) => Node.Shards.Count == 0 ? TopicView.Empty(room) : Node.ShardOf(room).View.Topic(room);

    private sealed record RoomEnvelope(SimulatedNode From, NodeId Sender, RoomMessage Message) : Envelope(From, Part.Rooms)
    {
        public override string ToString() => $"{Message.GetType().Name} {Message.Room} {Message.Stamp}";
    }
}
