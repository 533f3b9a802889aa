using System.Text.Json;
using PresenceTracker.SignalR.Configuration;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// The rights in a token's <c>presence</c> claim, a JSON object. Five members hold patterns: the topics to <c>join</c>, to <c>list</c>, to
/// <c>track</c> (be present without reading) and to <c>watch</c> (see only friends), and the keys of those <c>friends</c>. <c>meta</c>
/// overrides the client's fields, <c>invisible</c> makes the user appear offline, and <c>hide</c> lists keys that appear offline to it.
/// </summary>
internal sealed class PresenceClaim
{
    private readonly Dictionary<string, string[]> _patterns = [];

    public Meta? Meta { get; private set; }

    public bool IsInvisible { get; private set; }

    public IReadOnlyCollection<string> HiddenKeys { get; private set; } = [];

    /// <summary>Why the claim is malformed. Such a claim allows nothing.</summary>
    public string? Error { get; private init; }

    public static PresenceClaim Invalid(string cause) => new() { Error = $"The token's presence claim is invalid. {cause}" };

    /// <exception cref="FormatException">A pattern is invalid.</exception>
    public static PresenceClaim OfTopics(IEnumerable<string> patterns) =>
        new() { _patterns = { ["join"] = [.. patterns.Select(TopicPattern.Checked)] } };

    public static PresenceClaim Parse(string json)
    {
        try
        {
            var claim = new PresenceClaim();
            foreach (var member in JsonElement.Parse(json).EnumerateObject())
                claim.Read(member);
            return claim;
        }
        catch (Exception invalid) when (invalid is FormatException or InvalidMetaException)
        {
            return Invalid(invalid.Message);
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            return Invalid("Expected a JSON object in which join, list, track, watch and friends are arrays of strings or integers.");
        }
    }

    public bool MayJoin(string topic, string user) => Matches("join", topic, user);

    public bool MayList(string topic, string user) => Matches("list", topic, user);

    public bool MayTrack(string topic, string user) => Matches("track", topic, user);

    public bool MayWatchFriendsIn(string topic, string user) => Matches("watch", topic, user);

    public bool MayWatch(string key, string user) => Matches("friends", key, user);

    private bool Matches(string member, string name, string user) =>
        _patterns.TryGetValue(member, out var patterns) && patterns.Any(pattern => TopicPattern.Matches(pattern, name, user));

    private static string[] PatternsOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Null => [],
            JsonValueKind.String or JsonValueKind.Number => [PatternOf(value)],
            _ => [.. value.EnumerateArray().Select(PatternOf)],
        };

    private static string PatternOf(JsonElement item) => IsInteger(item) ? item.GetRawText() : TopicPattern.Checked(item.GetString());

    // Checked as text, because an id can exceed 64 bits.
    private static bool IsInteger(JsonElement item) =>
        item.ValueKind == JsonValueKind.Number && !item.GetRawText().AsSpan().ContainsAny(".eE");

    private static Meta? MetaOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Null => null,

            // PHP writes an empty map as an empty array.
            JsonValueKind.Array when value.GetArrayLength() == 0 => null,
            _ => Metas.Parse(value.GetRawText()),
        };

    // Databases and claim templates often turn a Boolean into a number or a string.
    private static bool InvisibleOf(JsonElement value) =>
        value.ToString().ToUpperInvariant() switch
        {
            "TRUE" or "1" => true,
            "FALSE" or "0" or "" => false,
            _ => throw new FormatException("Invalid value for invisible. Expected true or false."),
        };

    private static string[] HiddenKeysOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Null => [],
            JsonValueKind.Array => [.. value.EnumerateArray().Select(HiddenKeyOf)],

            // A single key needs no array. Several keys in one string would hide none of them.
            _ when !value.ToString().AsSpan().ContainsAny(",; \t\n[{") => [HiddenKeyOf(value)],
            _ => throw new FormatException("Invalid value for hide. Expected a JSON array with one item for each key."),
        };

    // Only obvious patterns are rejected, because a user id may contain a *.
    private static string HiddenKeyOf(JsonElement item) =>
        (item.ValueKind, item.ToString()) switch
        {
            (JsonValueKind.String, "*" or [.., ':', '*']) => throw new FormatException(
                $"Invalid key '{item}' in hide. Expected an exact key; patterns are not supported."
            ),
            (JsonValueKind.String, { Length: > 0 } key) => key,
            (_, var digits) when IsInteger(item) => digits,
            _ => throw new FormatException("Invalid item in hide. Expected a non-empty string or an integer."),
        };

    private void Read(JsonProperty member)
    {
        switch (member.Name)
        {
            case "join" or "list" or "track" or "watch" or "friends":
                _patterns[member.Name] = PatternsOf(member.Value);
                break;
            case "meta":
                Meta = MetaOf(member.Value);
                break;
            case "invisible":
                IsInvisible = InvisibleOf(member.Value);
                break;
            case "hide":
                HiddenKeys = HiddenKeysOf(member.Value);
                break;
            default:
                throw new FormatException(
                    $"Unknown member '{member.Name}'. Expected join, list, track, watch, friends, meta, invisible or hide."
                );
        }
    }
}
