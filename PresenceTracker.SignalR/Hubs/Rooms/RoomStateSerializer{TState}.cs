using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Converts the states of a hub's rooms to JSON and back. During a deployment, the servers have different versions of the type, so each
/// reads the properties that it can, and writes the others back as they were. Thread-safe.
/// </summary>
internal sealed class RoomStateSerializer<TState>(Tracker tracker, RoomLog log)
    where TState : class
{
    private readonly RoomSerializer<TState> _serializer = new(tracker, "state");
    private readonly ConditionalWeakTable<Meta, TState> _shared = [];

    /// <summary>Deserializes each version once for all its readers. A room that is not open has the default values of the type.</summary>
    public TState Read(string room, RoomValue value) =>
        _shared.GetOrAdd(value.State ?? Meta.Empty, static (json, call) => call.Self.ReadCopy(call.room, json), (Self: this, room));

    /// <summary>Runs a function on a copy of the state.</summary>
    /// <returns>The function's result, and the JSON to store.</returns>
    /// <exception cref="PresenceException">The result is invalid or too large.</exception>
    public (TState State, Meta Json) Update(string room, RoomValue value, Func<TState, TState> update)
    {
        var stored = value.State ?? Meta.Empty;
        var copy = ReadCopy(room, stored);

        // Serialized first, because the function may change the copy in place.
        var before = WithoutQuotes(tracker.CreateMeta, copy);
        var state = update(copy) ?? throw new InvalidOperationException("The function returned null. To end a room, call CloseAsync.");
        var after = WithoutQuotes(_serializer.Serialize, state);
        var isWhollyKnown = !value.IsOpen || stored.Utf8.Span.SequenceEqual(before.Utf8.Span);
        return (state, CheckSize(isWhollyKnown ? after : KeepUnchanged(stored, before, after)));
    }

    /// <inheritdoc cref="Update" path="/exception"/>
    public Meta Serialize(TState state) => CheckSize(WithoutQuotes(_serializer.Serialize, state));

    // A state can hold a password, and the error reaches a client.
    private static Meta WithoutQuotes(Func<TState, Meta> serialize, TState state)
    {
        try
        {
            return serialize(state);
        }
        catch (InvalidMetaException invalid)
        {
            throw new PresenceRefusedException($"Invalid room state: {invalid.Fault.TrimEnd('.')}.", invalid.Code);
        }
    }

    private static Meta CheckSize(Meta json) =>
        json.Utf8.Length <= RoomValue.StateBytesMax
            ? json
            : throw Refusal
                .Invalid($"Invalid room state: {json.Utf8.Length} bytes. Expected at most {RoomValue.StateBytesMax} bytes of JSON.")
                .ToException();

    /// <summary>Returns <paramref name="after"/> with the stored form of each property that the function has not changed or seen.</summary>
    private static Meta KeepUnchanged(Meta stored, Meta before, Meta after)
    {
        var kept = PropertiesOf(stored);
        var earlier = PropertiesOf(before);
        var later = PropertiesOf(after);
        foreach (var (name, property) in later.ToList())
        {
            var isUnchanged = earlier.TryGetValue(name, out var old) && JsonElement.DeepEquals(old.Value, property.Value);
            if (isUnchanged && kept.TryGetValue(name, out var original))
                later[name] = original;
        }

        // A reader that ignores case would take a second spelling for the same property.
        var known = earlier.Keys.Concat(later.Keys).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return ObjectOf(later.Values.Concat(kept.Values.Where(property => !known.Contains(property.Name))));
    }

    private static OrderedDictionary<string, JsonProperty> PropertiesOf(Meta json) =>
        new(JsonElement.Parse(json.Utf8.Span).EnumerateObject().Select(property => KeyValuePair.Create(property.Name, property)));

    // Copies the properties as they are written, because a JSON writer would escape their text.
    private static Meta ObjectOf(IEnumerable<JsonProperty> properties) =>
        Meta.Of(Encoding.UTF8.GetBytes($"{{{string.Join(',', properties)}}}"));

    private TState ReadCopy(string room, Meta json)
    {
        if (TryRead(json) is { } state)
            return state;

        // A type discriminator, such as $type, is needed to read the others.
        var properties = PropertiesOf(json).Values;
        var metadata = properties.Take(1).Where(property => property.Name.StartsWith('$')).ToList();
        var unreadable = properties
            .Skip(metadata.Count)
            .Where(property => TryRead(ObjectOf([.. metadata, property])) is null)
            .Select(property => property.Name)
            .ToHashSet();
        state = _serializer.ReadAnyVersion(ObjectOf(properties.Where(property => !unreadable.Contains(property.Name))));
        log.UnreadableProperties(room, string.Join(", ", unreadable));
        return state;
    }

    private TState? TryRead(Meta json)
    {
        try
        {
            return _serializer.ReadAnyVersion(json);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // A converter or a constructor can throw any exception.
            return null;
        }
    }
}
