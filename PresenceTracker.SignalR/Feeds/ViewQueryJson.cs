using System.Text.Json;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Parses a client's view query. Member names ignore case, and a null member counts as absent.</summary>
internal static class ViewQueryJson
{
    private const string Expected =
        "Expected {topic, keys}, {topic, limit, offset?, search?, prefix?, group?, anchor?, anchorRow?} or {topics, preview?}.";

    private static readonly string[] OptionalPageMembers = ["offset", "prefix", "search", "group", "anchor", "anchorrow"];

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

    /// <param name="allowExtendedQueries">False if the application's own checks may assume that only the offset selects users.</param>
    public static ViewQuery Parse(JsonElement query, bool allowExtendedQueries) =>
        Parse(query) is var parsed && (allowExtendedQueries || !parsed.IsExtended)
            ? parsed
            : throw Refusal
                .Invalid("For search, prefix, group, anchor and preview, the hub must pass allowExtendedQueries to WatchViewAsync.")
                .ToException();

    private static ViewQuery Parse(SortedList<string, JsonProperty> members) =>
        members.Keys switch
        {
            ["keys", "topic"] => ViewQuery.ForKeys(Text(members["topic"]), Texts(members["keys"])),
            ["preview", "topics"] => ViewQuery.ForCounts(Texts(members["topics"]), Integer(members["preview"])),
            ["topics"] => ViewQuery.ForCounts(Texts(members["topics"])),
            var names when names.Except(OptionalPageMembers).SequenceEqual(["limit", "topic"]) => ParsePage(members),
            _ => throw Invalid($"it has the members {{{Excerpt.Of(string.Join(", ", members.Values.Select(member => member.Name)))}}}"),
        };

    private static ViewQuery ParsePage(SortedList<string, JsonProperty> members)
    {
        var page = ViewQuery
            .ForPage(Text(members["topic"]), OptionalInteger("offset") ?? 0, Integer(members["limit"]))
            .WithPrefix(OptionalText("prefix"))
            .WithSearch(OptionalText("search"))
            .WithGroup(OptionalText("group"));
        var (anchor, row) = (OptionalText("anchor"), OptionalInteger("anchorrow"));
        return anchor is null && row is null ? page : page.WithAnchor(anchor, row ?? 0);

        string? OptionalText(string name) => members.TryGetValue(name, out var member) ? Text(member) : null;

        int? OptionalInteger(string name) => members.TryGetValue(name, out var member) ? Integer(member) : null;
    }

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
        Refusal.Invalid($"Invalid view query: {cause}. {Expected}").ToException();
}
