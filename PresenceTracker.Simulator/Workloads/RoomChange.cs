using System.Text;

namespace PresenceTracker.Simulator.Workloads;

/// <summary>A call that writes a unique number to one field of a room's state, or closes the room.</summary>
internal sealed class RoomChange : RoomRequest
{
    public static readonly ImmutableArray<string> FieldNames = ["a", "b", "c"];

    private RoomChange(SimulatedNode node, string room, TimeSpan idleTimeout, RoomWrite? write)
        : base(room, idleTimeout, write) => (Node, Seen) = (node, node.Rooms[room]);

    public SimulatedNode Node { get; }

    /// <summary>The room as the caller saw it.</summary>
    public RoomValue Seen { get; }

    /// <summary>Null for a close.</summary>
    public string? Field { get; private init; }

    /// <summary>The written value, which is above 0.</summary>
    public int Number { get; private init; }

    /// <summary>Whether the call has succeeded.</summary>
    public bool HasReturned { get; private set; }

    public static RoomChange Set(SimulatedNode node, string room, TimeSpan idleTimeout, string field, int number)
    {
        var seen = node.Rooms[room];
        var fields = FieldNames.Select(name => new WrittenField(
            name,
            [.. Encoding.UTF8.GetBytes($"{(name == field ? number : NumberIn(seen, name))}")],
            IsChanged: name == field
        ));
        return new(node, room, idleTimeout, new(seen, [.. fields])) { Field = field, Number = number };
    }

    /// <summary>A call that changes no field. It opens a room that has no state.</summary>
    public static RoomChange Open(SimulatedNode node, string room, TimeSpan idleTimeout) => Set(node, room, idleTimeout, "", 0);

    public static RoomChange Close(SimulatedNode node, string room, TimeSpan idleTimeout) => new(node, room, idleTimeout, write: null);

    /// <returns>0 for a field that has its initial value.</returns>
    public static int NumberIn(RoomValue value, string field) =>
        value.Fields.Where(each => each.Name == field).Sum(each => int.Parse(each.Json.AsSpan(), provider: null));

    public override void OnDecided(RoomOutcome outcome) { }

    public override void OnReplicated() => HasReturned = true;
}
