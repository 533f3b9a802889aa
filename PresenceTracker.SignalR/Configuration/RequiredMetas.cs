using System.Text.Json;

namespace PresenceTracker.SignalR.Configuration;

/// <summary>The types that metas must deserialize as, by topic prefix.</summary>
internal sealed class RequiredMetas
{
    // Longest prefix first.
    private (string Prefix, Type Type)[] _rules = [];

    public void Add(string topicPrefix, Type type) =>
        _rules = [.. _rules.Prepend((Prefix: topicPrefix, Type: type)).OrderByDescending(rule => rule.Prefix.Length)];

    /// <exception cref="PresenceRefusedException">The meta does not match the topic's type.</exception>
    public void Check(string topic, Meta meta, JsonSerializerOptions options)
    {
        if (TypeOf(topic) is not { } type)
            return;

        // Outside the try block: a type with conflicting attributes is a bug in the application, and not bad input.
        var typeInfo = options.GetTypeInfo(type);
        try
        {
            JsonSerializer.Deserialize(meta.Utf8.Span, typeInfo);
        }
        catch (Exception mismatch)
        {
            // Constructors, setters and converters can throw any exception, whose message is not meant for clients.
            var cause = mismatch is JsonException { Path: { Length: > 1 } path }
                ? $"The value at {Excerpt.Of(path)} is invalid."
                : "A member is missing or invalid.";
            throw new PresenceRefusedException(
                $"The meta {Excerpt.Of(meta.Utf8.Span)} is not a valid {type.Name}. {cause}",
                PresenceErrorCode.InvalidMeta
            );
        }
    }

    private Type? TypeOf(string topic)
    {
        foreach (var (prefix, type) in _rules)
        {
            if (topic.StartsWith(prefix, StringComparison.Ordinal))
                return type;
        }

        return null;
    }
}
