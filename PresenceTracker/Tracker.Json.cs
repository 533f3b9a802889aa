using System.Text.Json;
using PresenceTracker.Messages;

namespace PresenceTracker;

// The JSON options for the application's metas and message payloads.
public sealed partial class Tracker
{
    /// <summary>
    /// The read-only options for all typed metas and message payloads. Set them with
    /// <see cref="PresenceTrackerOptions.JsonSerializerOptions"/>.
    /// </summary>
    public JsonSerializerOptions JsonSerializerOptions => _runtime.Json?.Options ?? ApplicationJson.Options;

    /// <summary>Serializes a value with this tracker's JSON options, for example for a <see cref="TrackRequest"/> or an enricher.</summary>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public Meta CreateMeta<TMeta>(TMeta meta) => WithJsonOptions(Metas.From(meta, JsonSerializerOptions, nameof(meta)));

    internal byte[] SerializePayload<TPayload>(TPayload payload) => MessageCheck.Serialize(payload, JsonSerializerOptions);

    /// <summary>Returns the same JSON as a meta that deserializes with this tracker's options.</summary>
    internal Meta WithJsonOptions(Meta meta) => meta.WithJsonOptions(_runtime.Json?.Options);
}
