namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>
/// Records the keys that join and leave a room, through three clients of one Host: an event stream, a hub client that watches the room, and
/// a hub client that has the keys in its friends list.
/// </summary>
internal sealed class KeyWitness : IAsyncDisposable
{
    /// <summary>Together with the marker key, this is the default limit of a friends list.</summary>
    public const int FriendsMax = 999;

    private readonly EventStream _stream;
    private readonly SignalRClient _watcher;
    private readonly SignalRClient _friends;
    private readonly KeyEventRecorder _streamEvents;
    private readonly KeyEventRecorder _watcherEvents;

    private KeyWitness(EventStream stream, SignalRClient watcher, HubEvent state, SignalRClient friends)
    {
        (_stream, _watcher, _friends) = (stream, watcher, friends);
        _streamEvents = new KeyEventRecorder(stream.Refs);
        _watcherEvents = new KeyEventRecorder(ClientPresenceList.RefsOf(ObjectOf(state)));
    }

    /// <param name="marker">The key that <see cref="SeenAsync"/> waits for.</param>
    public static async Task<KeyWitness> OpenAsync(HostProcess host, string room, IEnumerable<string> keys, string marker)
    {
        var stream = await EventStream.OpenAsync(host.Url, room);
        var watcher = await SignalRClient.ConnectAsync(host.Hub);
        await watcher.CallAsync("Watch", room);
        var state = await watcher.NextAsync();
        var friends = await SignalRClient.ConnectAsync(host.Hub);
        await friends.CallAsync("SubscribeKeys", (object)keys.Take(FriendsMax).Append(marker).ToArray());
        await friends.NextAsync();
        return new KeyWitness(stream, watcher, state, friends);
    }

    /// <summary>Reads the event stream until the marker key joins, and returns all joins and leaves.</summary>
    public async Task<KeyEvents> SeenAsync(string marker)
    {
        while (!_streamEvents.Seen.Joined.Contains(marker))
        {
            _streamEvents.Apply((await _stream.NextAsync()).Diff);
        }

        return _streamEvents.Seen;
    }

    /// <summary>Like <see cref="SeenAsync"/>, for the hub client that watches the room.</summary>
    public async Task<KeyEvents> WatcherSeenAsync(string marker)
    {
        while (!_watcherEvents.Seen.Joined.Contains(marker))
        {
            _watcherEvents.Apply(ObjectOf(await _watcher.NextDiffAsync()));
        }

        return _watcherEvents.Seen;
    }

    /// <summary>Like <see cref="SeenAsync"/>, for the friends list.</summary>
    public async Task<KeyEvents> FriendsSeenAsync(string marker)
    {
        var seen = new KeyEvents([], []);
        while (!seen.Joined.Contains(marker))
        {
            var diff = (await _friends.NextAsync()).Data;
            seen.Joined.AddRange(diff.GetProperty("online").EnumerateArray().Select(key => key.GetString()!));
            seen.Left.AddRange(diff.GetProperty("offline").EnumerateArray().Select(key => key.GetString()!));
        }

        return seen;
    }

    public async ValueTask DisposeAsync()
    {
        await _friends.DisposeAsync();
        await _watcher.DisposeAsync();
        await _stream.DisposeAsync();
    }

    private static JsonObject ObjectOf(HubEvent message) => JsonObject.Create(message.Data)!;
}
