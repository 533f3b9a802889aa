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

    // The 32 levels of a meta, plus the enclosing object.
    private static readonly JsonDocumentOptions Options = new()
    {
        MaxDepth = 33,
        AllowDuplicateProperties = false,
        AllowTrailingCommas = true,
    };

    /// <summary>Converts the item to a request, and validates it against the tracker's limits.</summary>
    public static bool TryParse(
        JsonItem item,
        Owner owner,
        PresenceSettings settings,
        [NotNullWhen(true)] out TrackRequest? request,
        [NotNullWhen(false)] out Refusal? error
    )
    {
        request = null;
        error = item.Error is null ? null : Refusal.Invalid(item.Error);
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
            error = Refusal.Invalid(JsonItems.DescribeError(malformed));
        }
        catch (FormatException malformed)
        {
            error = Refusal.Invalid(malformed.Message);
        }
        catch (InvalidOperationException malformed)
        {
            // An unpaired surrogate passes parsing, and only fails when the string is read.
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
                    meta =
                        member.Value.ValueKind == JsonValueKind.Null
                            ? Protocol.Presences.Meta.Empty
                            : Metas.Parse(JsonMarshal.GetRawUtf8Value(member.Value));
                    break;
                case "INVISIBLE":
                    throw new FormatException("The member invisible is not supported. Use the query parameter invisible=true instead.");
                default:
                    throw new FormatException(
                        member.Name.Length <= NameCharactersMax
                            ? $"The member {member.Name} is unknown or duplicated. Expected topic, key and meta. Put other fields in meta."
                            : "Unknown member. Expected topic, key and meta."
                    );
            }
        }

        // Validate here, because one invalid item would make the tracker reject the whole batch.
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
