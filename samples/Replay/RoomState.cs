using System.Text.Json;

namespace Replay;

/// <summary>
/// The replay's presences in one room, built from <c>presence_state</c> and <c>presence_diff</c>. Stores the refs of each user, and ignores
/// presences that the replay did not create.
/// </summary>
internal sealed class RoomState
{
    public static readonly object Meta = new { device = "irc" };

    private readonly SortedDictionary<string, SortedSet<string>> _users = new(StringComparer.Ordinal);

    public IEnumerable<string> Users => _users.Keys;

    /// <summary>Users who are listed more than once. This is an error, because the replay tracks each user on one node.</summary>
    public IEnumerable<string> Duplicates => _users.Where(user => user.Value.Count > 1).Select(user => user.Key);

    public static RoomState Of(JsonElement presenceState)
    {
        var state = new RoomState();
        foreach (var (user, @ref) in Refs(presenceState))
        {
            state.Join(user, @ref);
        }

        return state;
    }

    /// <summary>Applies a diff: first its joins, then its leaves.</summary>
    /// <returns>An error for a duplicate join or a leave of an absent user; otherwise null.</returns>
    public string? Apply(JsonElement presenceDiff)
    {
        string? error = null;
        foreach (var (user, @ref) in Refs(presenceDiff.GetProperty("joins")))
        {
            error = Join(user, @ref) ? error : $"reported a duplicate join of {user} ({@ref})";
        }

        foreach (var (user, @ref) in Refs(presenceDiff.GetProperty("leaves")))
        {
            error = Leave(user, @ref) ? error : $"reported a leave of {user}, who was not present ({@ref})";
        }

        return error;
    }

    public bool IsEqualTo(RoomState other) =>
        _users.Count == other._users.Count
        && _users.All(user => other._users.TryGetValue(user.Key, out var refs) && refs.SetEquals(user.Value));

    private static IEnumerable<(string User, string Ref)> Refs(JsonElement users) =>
        from user in users.EnumerateObject()
        from meta in user.Value.GetProperty("metas").EnumerateArray()
        where meta.TryGetProperty("device", out var device) && device.ValueEquals("irc")
        select (user.Name, meta.GetProperty("phx_ref").GetString()!);

    private bool Join(string user, string @ref)
    {
        if (!_users.TryGetValue(user, out var refs))
        {
            _users[user] = refs = new SortedSet<string>(StringComparer.Ordinal);
        }

        return refs.Add(@ref);
    }

    private bool Leave(string user, string @ref)
    {
        var wasThere = _users.TryGetValue(user, out var refs) && refs.Remove(@ref);
        if (refs is { Count: 0 })
        {
            _users.Remove(user);
        }

        return wasThere;
    }
}
