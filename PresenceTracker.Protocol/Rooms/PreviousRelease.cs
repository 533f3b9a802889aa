using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// What a node of 0.14 needs during a rolling upgrade. It holds a state as one register for each top-level property, gets its changes only
/// through the ring, and takes the lock only to admit a newcomer.
/// </summary>
internal static class PreviousRelease
{
    public const int FieldBytesMax = 4 * 1024;

    /// <summary>What such a node counts for each field, besides its name and value.</summary>
    public const int FieldOverheadBytes = 64;

    public static bool IsRunBy(NodeRecord node) => node.Release <= 14;

    /// <summary>False for a state that such a node would reject with its whole page, and for a row that is only seats.</summary>
    public static bool CanRead(RoomValue value)
    {
        if (value.State is not { } state)
            return value.ClosedAt > 0;

        var fields = Split(state);
        var bytes = state.Utf8.Length + (fields.Count * FieldOverheadBytes);
        return bytes <= PageLimits.BytesMax
            && fields.All(field => Math.Max(Encoding.UTF8.GetByteCount(field.Key), field.Value.Length) <= FieldBytesMax);
    }

    public static int ExtraBytesOf(RoomValue value) => value.State is { } state ? Split(state).Count * FieldOverheadBytes : 0;

    /// <summary>Returns at least one field, because a row without any has ended. An empty value is an omitted property.</summary>
    public static SortedDictionary<string, byte[]> Split(Meta state)
    {
        using var json = JsonDocument.Parse(state.Utf8);
        var fields = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var property in json.RootElement.EnumerateObject())
            fields[property.Name] = JsonMarshal.GetRawUtf8Value(property.Value).ToArray();
        if (fields.Count == 0)
            fields[""] = [];
        return fields;
    }

    /// <returns>Null if the fields are not a valid state.</returns>
    public static Meta? Join(IEnumerable<(string Name, byte[] Json)> fields)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            foreach (var (name, json) in fields.Where(field => field.Json.Length > 0))
            {
                writer.WritePropertyName(name);
                writer.WriteRawValue(json, skipInputValidation: true);
            }

            writer.WriteEndObject();
        }

        return Meta.TryParse(buffer.WrittenSpan, out _);
    }

    /// <summary>
    /// A hash of the presences that one node has in a room, which changes with each entry and ignores updates. A grant from or to such a
    /// node has this instead of a <see cref="Decisions.MemberReport"/>, and counts when its receiver lists the same.
    /// </summary>
    public static ulong DigestOf(TopicView room, NodeId node)
    {
        var sum = 0UL;
        foreach (var presence in room)
        {
            if (presence.Node.Incarnation.ProcessId != node.Incarnation.ProcessId)
                continue;

            var entry = XxHash3.HashToUInt64(presence.OwnerUtf8.Span, seed: presence.Place.AdmittedAt);
            sum = unchecked(sum + StableHash.Of(StableHash.Of(presence.Key), entry));
        }

        return sum;
    }
}
