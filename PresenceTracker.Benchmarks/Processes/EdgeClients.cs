using System.Collections.Concurrent;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>WebSocket clients in rooms of one size.</summary>
internal sealed class EdgeClients : IDisposable
{
    // Few enough to fit into the server's accept backlog.
    private const int ConcurrentJoinsMax = 200;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly EdgeClient[] _clients;
    private readonly ConcurrentDictionary<int, Change> _changes = new();
    private ConcurrentQueue<double> _times = [];
    private int _lastChange;
    private long _updates;
    private long _seen;
    private long _gone;
    private long _bytes;

    /// <summary>Phoenix Channels clients of one server.</summary>
    public EdgeClients(Uri url, int count, int roomSize)
        : this([url], firstUser: 0, count, roomSize) { }

    /// <param name="servers">The members of each room are spread evenly over these.</param>
    public EdgeClients(Uri[] servers, int firstUser, int count, int roomSize)
    {
        RoomSize = roomSize;
        _clients = [.. Enumerable.Range(firstUser, count).Select(user => new EdgeClient(this, servers[user % servers.Length], user))];
    }

    public int RoomSize { get; }

    /// <summary>The number of metas that clients have received, in states and diffs.</summary>
    public long Seen => Interlocked.Read(ref _seen);

    /// <summary>How often a user disappeared from a client's list.</summary>
    public long Gone => Interlocked.Read(ref _gone);

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Joins all clients, and waits until each lists its whole room.</summary>
    /// <returns>The elapsed time.</returns>
    public async Task<TimeSpan> JoinAsync()
    {
        var since = Stopwatch.StartNew();
        await Parallel.ForEachAsync(_clients, new ParallelOptions { MaxDegreeOfParallelism = ConcurrentJoinsMax }, async (client, _) =>
            await client.JoinAsync(change: 0)
        );
        while (_clients.Any(client => client.Listed < RoomSize))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(5));
        }

        return since.Elapsed;
    }

    /// <summary>Updates metas at a fixed rate, rotating through the users.</summary>
    /// <returns>The time that each update took to reach its whole room.</returns>
    public async Task<Times> UpdateAsync(int perSecond, TimeSpan duration)
    {
        _times = [];
        var since = Stopwatch.StartNew();
        var (updates, all) = (0, (int)(perSecond * duration.TotalSeconds));
        while (updates < all)
        {
            for (var due = Math.Min(all, (int)(since.Elapsed.TotalSeconds * perSecond)); updates < due; updates++)
            {
                // A large prime stride keeps consecutive updates in different rooms.
                await _clients[(int)(_updates++ * 7919 % _clients.Length)].UpdateAsync(Begin(audience: RoomSize));
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }

        await WaitForDeliveryAsync();
        return new Times(_times);
    }

    /// <summary>Sends the heartbeats of all joined clients, spread evenly over the protocol's interval.</summary>
    public async Task SendHeartbeatsAsync(CancellationToken end)
    {
        var since = Stopwatch.StartNew();
        for (var sent = 0L; !end.IsCancellationRequested; await Task.Delay(TimeSpan.FromMilliseconds(5), CancellationToken.None))
        {
            for (var due = since.Elapsed / PhoenixFrames.HeartbeatInterval * _clients.Length; sent < due; sent++)
            {
                await _clients[sent % _clients.Length].SendHeartbeatAsync();
            }
        }
    }

    /// <summary>Aborts and reconnects connections one at a time.</summary>
    /// <returns>The time that each rejoin took to reach the whole room.</returns>
    public async Task<Times> ReconnectEachAsync(int count, TimeSpan pause)
    {
        _times = [];
        foreach (var client in _clients.Take(count))
        {
            client.Abort();
            await Task.Delay(pause);
            await client.JoinAsync(Begin(audience: RoomSize - 1));
            await WaitForDeliveryAsync();
        }

        return new Times(_times);
    }

    /// <summary>Aborts all connections at once.</summary>
    public void Abort()
    {
        foreach (var client in _clients)
        {
            client.Abort();
        }
    }

    public void Received(int bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <param name="isNewChange">Whether the meta arrived as a join in a diff.</param>
    public void RecordChange(int change, bool isGone, bool isNewChange)
    {
        Interlocked.Increment(ref _seen);
        if (isGone)
            Interlocked.Increment(ref _gone);
        if (isNewChange && _changes.TryGetValue(change, out var began) && began.IsSeenByAll())
        {
            _times.Enqueue(Stopwatch.GetElapsedTime(began.At).TotalMilliseconds);
            _changes.TryRemove(change, out _);
        }
    }

    public void Dispose()
    {
        foreach (var client in _clients)
        {
            client.Dispose();
        }
    }

    /// <param name="audience">The number of clients that must receive the change.</param>
    private int Begin(int audience)
    {
        _changes[++_lastChange] = new Change(audience);
        return _lastChange;
    }

    private async Task WaitForDeliveryAsync()
    {
        for (var since = Stopwatch.StartNew(); !_changes.IsEmpty; )
        {
            if (since.Elapsed > WaitTimeout)
                throw new TimeoutException(DescribeMissingChanges());
            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }
    }

    private string DescribeMissingChanges()
    {
        var ages = _changes.Values.Select(change => Stopwatch.GetElapsedTime(change.At).TotalSeconds).DefaultIfEmpty().ToList();
        return $"{ages.Count} changes did not reach all clients. They were sent {ages.Min():f1} to {ages.Max():f1} s ago. "
            + $"Closed connections: {_clients.Count(client => client.IsClosed)}. "
            + $"Rejected call: {_clients.Select(client => client.LastError).FirstOrDefault(error => error is not null) ?? "none"}";
    }

    private sealed class Change(int audience)
    {
        private int _left = audience;

        public long At { get; } = Stopwatch.GetTimestamp();

        public bool IsSeenByAll() => Interlocked.Decrement(ref _left) == 0;
    }
}
