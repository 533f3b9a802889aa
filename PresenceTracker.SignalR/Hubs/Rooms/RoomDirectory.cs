using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Lists the rooms of one hub that have a member or a state. While a connection watches the list, one loop builds it every second, and all
/// watchers share it. The cost therefore follows neither the rate of changes nor the number of watchers. Thread-safe.
/// </summary>
internal sealed class RoomDirectory(Tracker tracker, HubRoomOptions options, bool hasStates)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<DirectoryWatcher> _watchers = [];

    // Null unless the loop runs.
    private volatile Snapshot? _checked;

    /// <summary>The list of the last check. Only a watcher that has been added may read it.</summary>
    public DirectoryEntry[] Checked => _checked!.Rooms;

    /// <summary>Returns the rooms, ordered by name.</summary>
    public DirectoryEntry[] List() => Take().Rooms;

    /// <summary>Returns what one watcher sees. A room whose only members are hidden does not exist, unless it has a state.</summary>
    public ArraySegment<DirectoryEntry> Select(DirectoryEntry[] rooms, string prefix, int limit, HiddenKeys hidden)
    {
        var first = IndexOfFirst(rooms, name => string.CompareOrdinal(name, prefix) >= 0);
        var end = IndexOfFirst(rooms, name => string.CompareOrdinal(name, 0, prefix, 0, prefix.Length) > 0);
        var matches = new ArraySegment<DirectoryEntry>(rooms, first, end - first);
        if (hidden.IsEmpty)
            return matches[..Math.Min(limit, matches.Count)];

        return matches.Select(room => Without(room, hidden)).Where(room => room.Count > 0 || room.Value.IsOpen).Take(limit).ToArray();
    }

    public void Add(DirectoryWatcher watcher)
    {
        lock (_gate)
        {
            _watchers.Add(watcher);
            if (_checked is not null)
                return;

            _checked = Take();
        }

        // The loop must not keep the execution context of the first connection.
        using (ExecutionContext.SuppressFlow())
            tracker.Background.StartLoop(nameof(RoomDirectory), CheckAsync);
    }

    public void Remove(DirectoryWatcher watcher)
    {
        lock (_gate)
            _watchers.Remove(watcher);
    }

    /// <param name="isReached">False for the names up to some point in the order, and true for all after it.</param>
    private static int IndexOfFirst(DirectoryEntry[] rooms, Func<string, bool> isReached)
    {
        var comparer = Comparer<DirectoryEntry>.Create((room, _) => isReached(room.Name) ? 1 : -1);
        return ~Array.BinarySearch(rooms, null!, comparer);
    }

    private DirectoryEntry Without(DirectoryEntry room, HiddenKeys hidden)
    {
        var count = room.Members is { } members ? CountOf(members, hidden) : 0;
        return count == room.Count ? room : new(room.Name, count, room.Value, room.Members);
    }

    private int CountOf(TopicView members, HiddenKeys hidden)
    {
        var (keys, metas) = hidden.CountVisible(members);
        return options.MemberPerConnection ? metas : keys;
    }

    private Snapshot Take()
    {
        // Read before the rooms, so that a change in between is noticed next time.
        var version = tracker.ListsVersion;
        var values = hasStates ? tracker.RoomStates.All : null;
        if (_checked is { } latest && latest.Version == version && latest.Values == values)
            return latest;

        var prefix = options.TopicPrefix;
        var occupied = tracker.Topics(prefix).Where(topic => topic.MetaCount > 0).ToDictionary(topic => topic.Topic);
        var open = (values ?? []).Where(room => room.Value.IsOpen && room.Key.StartsWith(prefix, StringComparison.Ordinal));
        var rooms =
            from topic in occupied.Keys.Union(open.Select(room => room.Key)).Order(StringComparer.Ordinal)
            let members = occupied.GetValueOrDefault(topic)
            let count = members is null ? 0 : CountOf(members, HiddenKeys.None)
            select new DirectoryEntry(topic[prefix.Length..], count, values?.GetValueOrDefault(topic) ?? RoomValue.None, members);
        return new(version, values, [.. rooms]);
    }

    private async Task CheckAsync()
    {
        while (true)
        {
            await Task.Delay(CheckInterval, tracker.SystemClock).ConfigureAwait(false);
            DirectoryWatcher[] watchers;
            lock (_gate)
            {
                watchers = [.. _watchers];
                if (watchers.Length == 0)
                {
                    _checked = null;
                    return;
                }
            }

            var previous = Checked;
            _checked = Take();
            var mayHaveChanged = Checked != previous;
            var hasChanged = mayHaveChanged && !DirectoryEntry.AreSame(previous, Checked);
            foreach (var watcher in watchers)
                watcher.OnChecked(hasChanged, mayHaveChanged);
        }
    }

    private sealed record Snapshot(ulong Version, object? Values, DirectoryEntry[] Rooms);
}
