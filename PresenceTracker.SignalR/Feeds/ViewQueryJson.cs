using System.Text.Json;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Parses a client's view query. Member names ignore case, and a null member counts as absent.</summary>
internal static class ViewQueryJson
{
    /// <exception cref="PresenceException">The query is invalid or exceeds a limit.</exception>
    public static ViewQuery Parse(JsonElement query)
    {
        if (query.ValueKind != JsonValueKind.Object)
            throw Invalid("it is not an object");

        try
        {
            return Parse(MembersOf(query));
        }
        catch (InvalidOperationException)
        {
            // JsonElement decodes text lazily, and reports an unpaired surrogate in this way.
            throw Invalid("it contains text that is not valid Unicode");
        }
    }

    private static ViewQuery Parse(SortedList<string, JsonProperty> members) =>
        members.Keys switch
        {
            ["keys", "topic"] => ViewQuery.ForKeys(Text(members["topic"]), Texts(members["keys"])),
            ["limit", "topic"] => ViewQuery.ForPage(Text(members["topic"]), offset: 0, Integer(members["limit"])),
            ["limit", "offset", "topic"] => ViewQuery.ForPage(
                Text(members["topic"]),
                Integer(members["offset"]),
                Integer(members["limit"])
            ),
            ["topics"] => ViewQuery.ForCounts(Texts(members["topics"])),
            _ => throw Invalid($"it has the members {{{Excerpt.Of(string.Join(", ", members.Values.Select(member => member.Name)))}}}"),
        };

    private static SortedList<string, JsonProperty> MembersOf(JsonElement query)
    {
        var members = new SortedList<string, JsonProperty>(StringComparer.Ordinal);
        foreach (var member in query.EnumerateObject().Where(member => member.Value.ValueKind != JsonValueKind.Null))
        {
            if (!members.TryAdd(member.Name.ToLowerInvariant(), member))
                throw Invalid($"'{Excerpt.Of(member.Name)}' appears twice");
        }

        return members;
    }

    private static string Text(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.String ? member.Value.GetString()! : throw Invalid($"'{member.Name}' is not a string");

    private static IEnumerable<string> Texts(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.Array && member.Value.EnumerateArray().All(item => item.ValueKind == JsonValueKind.String)
            ? member.Value.EnumerateArray().Select(item => item.GetString()!)
            : throw Invalid($"'{member.Name}' is not an array of strings");

    // Some serializers write every number as 50.0.
    private static int Integer(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.Number && member.Value.TryGetDouble(out var number) && number == (int)number
            ? (int)number
            : throw Invalid($"'{member.Name}' is not a 32-bit integer");

    private static PresenceRefusedException Invalid(string cause) =>
        Refusal.Invalid($"Invalid view query: {cause}. Expected {{topic, keys}}, {{topic, offset, limit}} or {{topics}}.").ToException();
}
