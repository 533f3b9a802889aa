using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Lists the rooms of one hub that have a member or a state. While a connection watches the list, one loop checks it every second, so that
/// the cost does not follow the rate of changes. Thread-safe.
/// </summary>
internal sealed class RoomDirectory(Tracker tracker, HubRoomOptions options, bool hasStates)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<DirectoryWatcher> _watchers = [];
    private volatile Snapshot? _latest;
    private bool _isChecking;

    /// <summary>Returns the rooms, ordered by name. A room whose only members are hidden does not exist, unless it has a state.</summary>
    public DirectoryEntry[] List(HiddenKeys hidden)
    {
        // Read before the rooms, so that a change in between is noticed next time.
        var (version, states) = (tracker.ListsVersion, hasStates ? tracker.RoomStates.All : null);
        if (hidden.IsEmpty && _latest is { } latest && latest.Version == version && latest.States == states)
            return latest.Rooms;

        var rooms = new SortedDictionary<string, (int Count, RoomValue State)>(StringComparer.Ordinal);
        foreach (var (topic, state) in states ?? [])
        {
            if (!state.HasEnded && topic.StartsWith(options.TopicPrefix, StringComparison.Ordinal))
                rooms[topic] = (0, state);
        }

        foreach (var topic in tracker.Topics(options.TopicPrefix))
        {
            var (keys, metas) = hidden.CountVisible(topic);
            if (keys > 0)
                rooms[topic.Topic] = (options.MemberPerConnection ? metas : keys, states?.GetValueOrDefault(topic.Topic) ?? RoomValue.None);
        }

        DirectoryEntry[] listed =
        [
            .. rooms.Select(room => new DirectoryEntry(room.Key[options.TopicPrefix.Length..], room.Value.Count, room.Value.State)),
        ];
        if (hidden.IsEmpty && Volatile.Read(ref _isChecking))
            _latest = new(version, states, listed);
        return listed;
    }

    public void Add(DirectoryWatcher watcher)
    {
        lock (_gate)
        {
            _watchers.Add(watcher);
            if (_isChecking)
                return;

            _isChecking = true;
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

    private async Task CheckAsync()
    {
        DirectoryEntry[]? previous = null;
        while (true)
        {
            await Task.Delay(CheckInterval, tracker.SystemClock).ConfigureAwait(false);
            DirectoryWatcher[] watchers;
            lock (_gate)
            {
                watchers = [.. _watchers];
                if (watchers.Length == 0)
                {
                    (_isChecking, _latest) = (false, null);
                    return;
                }
            }

            var rooms = List(HiddenKeys.None);
            var hasChanged = previous is null || !DirectoryEntry.AreSame(previous, rooms);
            foreach (var watcher in watchers)
                watcher.OnChecked(rooms, hasChanged, mayHaveChanged: rooms != previous);
            previous = rooms;
        }
    }

    private sealed record Snapshot(ulong Version, object? States, DirectoryEntry[] Rooms);
}
