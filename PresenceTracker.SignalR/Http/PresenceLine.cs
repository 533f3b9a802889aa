using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using PresenceTracker.Configuration;
using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>One presence of a bulk request.</summary>
internal sealed record PresenceLine(string Topic, string Key, JsonObject? Meta)
{
    private const int NameCharactersMax = 100;

    // A meta may have 32 levels, and stands one level deep.
    private static readonly JsonDocumentOptions Options = new()
    {
        MaxDepth = 33,
        AllowDuplicateProperties = false,
        AllowTrailingCommas = true,
    };

    /// <summary>The item as a request within every limit, or what is wrong with it.</summary>
    public static bool TryParse(
        JsonItem item,
        Owner owner,
        PresenceSettings settings,
        [NotNullWhen(true)] out TrackRequest? request,
        [NotNullWhen(false)] out Refusal? error
    )
    {
        request = null;
        error = item.Fault is null ? null : Refusal.Invalid(item.Fault);
        if (error is not null)
        {
            return false;
        }

        try
        {
            using var document = JsonDocument.Parse(item.Utf8, Options);
            request = From(document.RootElement, owner, settings);
        }
        catch (JsonException malformed)
        {
            error = Refusal.Invalid(JsonItems.FaultOf(malformed));
        }
        catch (FormatException malformed)
        {
            error = Refusal.Invalid(malformed.Message);
        }
        catch (InvalidOperationException malformed)
        {
            // What the parser takes as it comes, and cannot read as text: half of a surrogate pair.
            error = Refusal.Invalid($"not valid JSON: {malformed.Message}");
        }
        catch (PresenceException refused)
        {
            error = Refusal.Of(refused);
        }

        return request is not null;
    }

    private static TrackRequest From(JsonElement item, Owner owner, PresenceSettings settings)
    {
        if (item.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException($"A presence must be a JSON object with topic, key and meta, not {item.ValueKind}.");
        }

        string? topic = null,
            key = null;
        Protocol.Presences.Meta? meta = null;
        foreach (var member in item.EnumerateObject())
        {
            // .NET writes them with capitals unless it is told otherwise.
            switch (member.Name.ToUpperInvariant())
            {
                case "TOPIC" when topic is null:
                    topic = TextOf(member);
                    break;
                case "KEY" when key is null:
                    key = TextOf(member);
                    break;
                case "META" when meta is null:
                    meta =
                        member.Value.ValueKind == JsonValueKind.Null
                            ? Protocol.Presences.Meta.Empty
                            : Metas.Parse(JsonMarshal.GetRawUtf8Value(member.Value));
                    break;
                default:
                    throw new FormatException(
                        member.Name.Length <= NameCharactersMax
                            ? $"The member {member.Name} is unknown or duplicated. Expected topic, key and meta. Put other fields in meta."
                            : "Unknown member. Expected topic, key and meta."
                    );
            }
        }

        // The tracker would refuse the whole batch for it.
        settings.CheckTopic(topic ?? throw new FormatException("The member topic is missing."));
        settings.CheckKey(key ?? throw new FormatException("The member key is missing."));
        meta ??= Protocol.Presences.Meta.Empty;
        settings.CheckMeta(meta);
        return new TrackRequest(topic, key, owner, meta);
    }

    private static string TextOf(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.String
            ? member.Value.GetString()!
            : throw new FormatException($"The member {member.Name} must be a string, not {member.Value.ValueKind}.");
}
