using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using PresenceTracker.Configuration;
using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http.Bulk;

/// <summary>Parses one presence of a bulk request. The properties only describe its schema for OpenAPI.</summary>
internal sealed record PresenceLine(string Topic, string Key, JsonObject? Meta)
{
    private const int NameCharactersMax = 100;

    /// <summary>Converts the item to a request, and validates it against the tracker's limits.</summary>
    /// <exception cref="PresenceException">The item is invalid, or exceeds a limit.</exception>
    public static TrackRequest Parse(JsonElement item, Owner owner, PresenceSettings settings)
    {
        try
        {
            return From(item, owner, settings);
        }
        catch (InvalidOperationException malformed)
        {
            // An unpaired surrogate passes parsing, and only fails when the string is read.
            throw Invalid($"not valid JSON: {malformed.Message}");
        }
    }

    private static TrackRequest From(JsonElement item, Owner owner, PresenceSettings settings)
    {
        if (item.ValueKind != JsonValueKind.Object)
        {
            throw Invalid($"A presence must be a JSON object with topic, key and meta, not {item.ValueKind}.");
        }

        string? topic = null,
            key = null;
        Protocol.Presences.Meta? meta = null;
        foreach (var member in item.EnumerateObject())
        {
            // Case-insensitive, because .NET serializes PascalCase names by default.
            switch (member.Name.ToUpperInvariant())
            {
                case "TOPIC" when topic is null:
                    topic = TextOf(member);
                    break;
                case "KEY" when key is null:
                    key = TextOf(member);
                    break;
                case "META" when meta is null:
                    meta = member.Value.ValueKind == JsonValueKind.Null ? null : Metas.Parse(JsonMarshal.GetRawUtf8Value(member.Value));
                    break;
                case "INVISIBLE":
                    throw Invalid("The member invisible is not supported. Use the query parameter invisible=true instead.");
                default:
                    throw Invalid(
                        member.Name.Length <= NameCharactersMax
                            ? $"The member {member.Name} is unknown or duplicated. Expected topic, key and meta. Put other fields in meta."
                            : "Unknown member. Expected topic, key and meta."
                    );
            }
        }

        // Validate here, because one invalid item would make the tracker reject the whole batch.
        settings.CheckTopic(topic ?? throw Invalid("The member topic is missing."));
        settings.CheckKey(key ?? throw Invalid("The member key is missing."));
        var track = new TrackRequest(topic, key, owner, meta ?? Protocol.Presences.Meta.Empty) { KeepsMeta = meta is null };
        settings.CheckMeta(track.Meta);
        return track;
    }

    private static string TextOf(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.String
            ? member.Value.GetString()!
            : throw Invalid($"The member {member.Name} must be a string, not {member.Value.ValueKind}.");

    private static PresenceRefusedException Invalid(string reason) => Refusal.Invalid(reason).ToException();
}
