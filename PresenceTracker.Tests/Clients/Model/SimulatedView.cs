namespace PresenceTracker.Tests.Clients.Model;

/// <summary>The server's side of one view. It evaluates the whole query after each change, and sends the difference.</summary>
internal sealed class SimulatedView(SimulatedServer server, JsonElement query)
{
    private Dictionary<string, JsonElement>? _sentEntries;
    private int? _sentTotal;

    /// <summary>Null for a counts view.</summary>
    public string? Topic { get; } = query.TryGetProperty("topic", out var topic) ? topic.GetString() : null;

    /// <summary>The keys, or the counted topics; null for a page.</summary>
    public string[]? Names { get; } =
        query.TryGetProperty("keys", out var names) || query.TryGetProperty("topics", out names) ? names.Deserialize<string[]>() : null;

    /// <returns>The members of the next frame; empty if nothing has changed.</returns>
    public Dictionary<string, object> NextFrame()
    {
        var entries = Evaluate().ToDictionary(entry => entry.Key, entry => JsonSerializer.SerializeToElement(entry.Value));
        var previous = _sentEntries ?? [];
        var changed = entries.Where(entry => $"{previous.GetValueOrDefault(entry.Key)}" != $"{entry.Value}").ToDictionary();
        var removed = previous.Keys.Except(entries.Keys).ToList();

        Dictionary<string, object> frame = [];
        if (_sentEntries is null)
            frame["reset"] = true;
        if (changed.Count > 0)
            frame["set"] = changed;
        if (removed.Count > 0)
            frame["remove"] = removed;
        if (Names is null && _sentEntries?.Keys.SequenceEqual(entries.Keys) != true)
            frame["order"] = entries.Keys;
        if (Names is null && server.StateOf(Topic!).Count is var total && total != _sentTotal)
            (frame["total"], _sentTotal) = (total, total);
        _sentEntries = entries;
        return frame;
    }

    private IEnumerable<KeyValuePair<string, object>> Evaluate()
    {
        if (Topic is null)
            return Names!.Except(server.Denied).ToDictionary(name => name, server.CountOf);

        var users = server.StateOf(Topic).OrderBy(user => user.Key, StringComparer.Ordinal);
        return Names is null
            ? users.Skip(query.GetProperty("offset").GetInt32()).Take(query.GetProperty("limit").GetInt32())
            : users.Where(user => Names.Contains(user.Key));
    }
}
