namespace PresenceTracker.Tests.SignalR.HiddenUsers;

/// <summary>How much an endpoint tells about the users of a room.</summary>
internal enum Detail
{
    Statuses,
    Keys,
    Counts,

    /// <summary>The statuses of the first <see cref="Screen.PageSize"/> keys, their order, and the total.</summary>
    Page,
}

/// <summary>What a client displays after it has applied the frames of one endpoint. Thread-safe.</summary>
/// <remarks>A presence is written as <c>key=status</c>.</remarks>
internal sealed class Screen(string name, Detail detail)
{
    public const int PageSize = 2;

    private readonly Lock _gate = new();

    // For each key, the status of each of its refs.
    private readonly Dictionary<string, Dictionary<string, string>> _users = [];
    private string _counts = "";
    private string _order = "";

    public string Name => name;

    public ConcurrentQueue<string> Frames { get; } = new();

    /// <summary>The frames that changed nothing on the screen.</summary>
    public ConcurrentQueue<string> RedundantFrames { get; } = new();

    public string Text
    {
        get
        {
            lock (_gate)
            {
                var statuses = Join(_users.SelectMany(user => user.Value.Values.Select(status => $"{user.Key}={status}")));
                return detail switch
                {
                    Detail.Statuses => statuses,
                    Detail.Keys => Join(_users.Keys),
                    Detail.Counts => _counts,
                    _ => $"{statuses} in order {_order} of {_counts}",
                };
            }
        }
    }

    public static string KeyOf(string presence) => presence.Split('=')[0];

    /// <summary>Returns the correct <see cref="Text"/> for a room with these presences.</summary>
    public string TextFor(string[] presences)
    {
        var keys = presences.Select(KeyOf).Distinct().Order(StringComparer.Ordinal).ToList();
        var page = keys.Take(PageSize).ToList();
        return detail switch
        {
            Detail.Statuses => Join(presences),
            Detail.Keys => Join(keys),
            Detail.Counts => $"{keys.Count}/{presences.Length}",
            _ => $"{Join(presences.Where(presence => page.Contains(KeyOf(presence))))} in order {Join(page)} of {keys.Count}",
        };
    }

    public void Receive(string eventName, object data)
    {
        var json = JsonSerializer.SerializeToNode(data)!;
        var frame = $"{name}: {eventName} {json.ToJsonString()}";
        lock (_gate)
        {
            var before = Text;
            Frames.Enqueue(frame);
            Apply(eventName, json);
            if (Text == before)
                RedundantFrames.Enqueue(frame);
        }
    }

    private static string Join(IEnumerable<string> items) => string.Join(',', items.Order(StringComparer.Ordinal));

    private static List<string> Strings(JsonNode? array) => [.. (array?.AsArray() ?? []).Select(item => $"{item}")];

    private static List<(string Key, string Ref, string Status)> PresencesIn(JsonNode? state) =>
        [
            .. from entry in state?.AsObject() ?? []
            from meta in entry.Value!["metas"]!.AsArray()
            select (entry.Key, $"{meta!["phx_ref"]}", $"{meta["status"]}"),
        ];

    private void Apply(string eventName, JsonNode data)
    {
        switch (eventName)
        {
            case "presence_state":
                _users.Clear();
                PresencesIn(data).ForEach(Add);
                break;
            case "presence_diff":
                PresencesIn(data["joins"]).ForEach(Add);
                PresencesIn(data["leaves"]).ForEach(left => Remove(left.Key, left.Ref));
                break;
            case "presence_count":
                _counts = $"{data["keys"]}/{data["metas"]}";
                break;
            case "keys_state":
                _users.Clear();
                Strings(data).ForEach(key => _users[key] = []);
                break;
            case "keys_diff":
                Strings(data["online"]).ForEach(key => _users[key] = []);
                Strings(data["offline"]).ForEach(key => _users.Remove(key));
                break;
            case "present" or "joined" or "updated":
                Remove($"{data["key"]}", $"{data["previousRef"]}");
                Add(($"{data["key"]}", $"{data["ref"]}", $"{data["meta"]!["status"]}"));
                break;
            case "left":
                Remove($"{data["key"]}", $"{data["ref"]}");
                break;
            case "presence_view" when detail == Detail.Counts:
                Apply("presence_count", data["set"]!.AsObject().Single().Value!);
                break;
            case "presence_view":
                Strings(data["remove"]).ForEach(key => _users.Remove(key));
                PresencesIn(data["set"]).ForEach(replaced => _users.Remove(replaced.Key));
                PresencesIn(data["set"]).ForEach(Add);
                _order = data["order"] is { } order ? string.Join(',', Strings(order)) : _order;
                _counts = data["total"]?.ToString() ?? _counts;
                break;
            default:
                break;
        }
    }

    private void Add((string Key, string Ref, string Status) presence)
    {
        _users.TryAdd(presence.Key, []);
        _users[presence.Key][presence.Ref] = presence.Status;
    }

    private void Remove(string key, string @ref)
    {
        if (_users.TryGetValue(key, out var refs) && refs.Remove(@ref) && refs.Count == 0)
            _users.Remove(key);
    }
}
