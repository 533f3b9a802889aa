using System.Collections.Immutable;
using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// The result of a live query: users of one topic, or the counts of several if the query has no <c>Topic</c>. Each <c>presence_view</c>
/// message (frame) from the server has only what changed. For a reset frame, the caller starts a new instance. Not thread-safe.
/// </summary>
internal sealed class ViewData(HubViewQuery query)
{
    private string[] _order = [];
    private int? _offset;
    private int _total;
    private bool _hasMore;
    private ImmutableSortedDictionary<string, int> _groups = ListedPage.NoGroups;

    public HubViewQuery Query { get; set; } = query;

    public Dictionary<string, ListedKey> Users { get; } = new(StringComparer.Ordinal);

    public Dictionary<string, RoomCount> Counts { get; } = new(StringComparer.Ordinal);

    public static bool IsReset(JsonElement frame) => Member(frame, "reset") is { ValueKind: JsonValueKind.True };

    public ListedPage ToPage() =>
        new([.. _order.Where(Users.ContainsKey).Select(key => Users[key])], _offset ?? Query.Page!.Offset, _total)
        {
            Groups = _groups,
            HasMore = _hasMore,
        };

    public void Apply(JsonElement frame, JsonSerializerOptions options)
    {
        foreach (var name in Strings(frame, "remove") ?? [])
        {
            Users.Remove(name);
            Counts.Remove(name);
        }

        if (Member(frame, "set") is { } entries)
        {
            foreach (var entry in entries.EnumerateObject())
            {
                if (Query.Topic is null)
                    Counts[entry.Name] = ReadCount(entry.Value, options);
                else
                    Users[entry.Name] = RoomState.ReadSorted(entry, options);
            }
        }

        _order = Strings(frame, "order") ?? _order;
        _total = Member(frame, "total")?.GetInt32() ?? _total;
        _hasMore = Member(frame, "hasMore")?.GetBoolean() ?? _hasMore;
        _offset = Member(frame, "offset")?.GetInt32() ?? _offset;
        if (Member(frame, "groups")?.EnumerateObject() is { } groups)
            _groups = groups.ToImmutableSortedDictionary(group => group.Name, group => group.Value.GetInt32(), StringComparer.Ordinal);
    }

    private static RoomCount ReadCount(JsonElement json, JsonSerializerOptions options)
    {
        var count = new RoomCount(json.GetProperty("keys").GetInt32(), json.GetProperty("metas").GetInt32());
        var users = Member(json, "users")?.EnumerateObject().OrderBy(user => user.Value.GetProperty("phx_index").GetInt32());
        return users is null ? count : count with { Users = [.. users.Select(user => RoomState.ReadSorted(user, options))] };
    }

    private static JsonElement? Member(JsonElement frame, string name) =>
        frame.TryGetProperty(name, out var member) && member.ValueKind != JsonValueKind.Null ? member : null;

    private static string[]? Strings(JsonElement frame, string name) =>
        Member(frame, name)?.EnumerateArray().Select(item => item.GetString()!).ToArray();
}
