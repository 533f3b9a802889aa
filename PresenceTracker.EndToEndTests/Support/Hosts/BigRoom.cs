namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>
/// Many hub connections in one room: listeners that record joins, churners that leave and rejoin, and idle members. Disposing it closes
/// them all.
/// </summary>
internal sealed class BigRoom : IAsyncDisposable
{
    public const string Room = "room:1";

    private const int ListenersMax = 50;

    // Extra churners make up for the time that leaving and joining take.
    private const double ChurnerSurplus = 1.05;

    // Several times the longest batching window, so that a join and its leave never cancel out in one diff.
    private static readonly TimeSpan StayDuration = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, long> _joinStartedAt = new();
    private readonly HubTab[] _idle;
    private readonly HubTab[] _listeners;

    // For each listener, the timestamp at which it saw each key join.
    private readonly ConcurrentDictionary<string, long>[] _seen;
    private readonly HubTab[] _churners;
    private int _keyCounter;

    private BigRoom(int clients, int joinsPerSecond)
    {
        _listeners = new HubTab[Math.Min(ListenersMax, clients / 10)];
        _seen = [.. _listeners.Select(_ => new ConcurrentDictionary<string, long>())];
        _churners = new HubTab[(int)(joinsPerSecond * StayDuration.TotalSeconds * ChurnerSurplus)];
        _idle = new HubTab[clients - _listeners.Length - _churners.Length];
    }

    /// <param name="clients">The total number of connections, including listeners and churners.</param>
    public static async Task<BigRoom> OpenAsync(Uri host, int clients, int joinsPerSecond)
    {
        var room = new BigRoom(clients, joinsPerSecond);
        await Crowd.EachAsync(room._listeners.Length, async n =>
            room._listeners[n] = await HubTab.OpenAsync(host, Room, $"listener {n}", diff => RecordJoins(diff, room._seen[n]))
        );
        await Crowd.EachAsync(room._idle.Length, async n => room._idle[n] = await HubTab.OpenAsync(host, Room, $"user {n}"));
        await Crowd.EachAsync(room._churners.Length, async n => room._churners[n] = await HubTab.OpenAsync(host, Room, room.NextKey(n)));
        return room;
    }

    /// <summary>For the given time, each churner repeatedly leaves and rejoins under a new key.</summary>
    /// <returns>The latency from each join call to each listener.</returns>
    public async Task<JoinLatencies> ChurnAsync(TimeSpan time)
    {
        _joinStartedAt.Clear();
        using var end = new CancellationTokenSource(time);
        await Task.WhenAll(_churners.Select((churner, n) => RejoinRepeatedlyAsync(churner, n, end.Token)));
        var keys = _joinStartedAt.Keys.ToList();

        // Pending joins arrive within one batching window. The long timeout allows for an overloaded Host.
        await Eventually.HoldsAsync("the listeners to receive all joins", TimeSpan.FromSeconds(30), () =>
            Task.FromResult(
                _seen.Sum(seen => keys.Count(key => !seen.ContainsKey(key))) is var missing and > 0 ? $"{missing} are missing" : null
            )
        );
        var waits = _seen.SelectMany(seen => keys.Select(key => Stopwatch.GetElapsedTime(_joinStartedAt[key], seen[key]))).Order().ToList();
        return new JoinLatencies(keys.Count, waits);
    }

    /// <summary>Leaves explicitly, so that no presence stays for the leave grace.</summary>
    public async Task LeaveAsync()
    {
        await Crowd.EachAsync(_idle.Length, n => _idle[n].LeaveAsync(Room));
        await Crowd.EachAsync(_churners.Length, n => _churners[n].LeaveAsync(Room));
        await Crowd.EachAsync(_listeners.Length, n => _listeners[n].LeaveAsync(Room));
    }

    public async ValueTask DisposeAsync()
    {
        await Crowd.EachAsync(_idle.Length, n => _idle[n].DisposeAsync().AsTask());
        await Crowd.EachAsync(_churners.Length, n => _churners[n].DisposeAsync().AsTask());
        await Crowd.EachAsync(_listeners.Length, n => _listeners[n].DisposeAsync().AsTask());
    }

    private static void RecordJoins(JsonElement diff, ConcurrentDictionary<string, long> seen)
    {
        var now = Stopwatch.GetTimestamp();
        foreach (var joined in diff.GetProperty("joins").EnumerateObject())
        {
            seen.TryAdd(joined.Name, now);
        }
    }

    private string NextKey(int churner) => $"churner {churner}, {Interlocked.Increment(ref _keyCounter)}";

    private async Task RejoinRepeatedlyAsync(HubTab churner, int n, CancellationToken end)
    {
        try
        {
            // Stagger the churners' first rejoins.
            for (var stay = StayDuration * (n + 1) / _churners.Length; ; stay = StayDuration)
            {
                using var timer = new PeriodicTimer(stay);
                await timer.WaitForNextTickAsync(end);
                await churner.LeaveAsync(Room);
                var key = NextKey(n);
                _joinStartedAt[key] = Stopwatch.GetTimestamp();
                await churner.JoinAsync(Room, key);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The churn period is over.
        }
    }
}

/// <summary>Join latencies in a room.</summary>
/// <param name="Waits">One latency for each listener and join, in ascending order.</param>
internal sealed record JoinLatencies(int Joins, IReadOnlyList<TimeSpan> Waits)
{
    public TimeSpan Median => Waits[Waits.Count / 2];

    public TimeSpan Percentile99 => Waits[Waits.Count * 99 / 100];
}

/// <summary>A snapshot of a Host's feed counters.</summary>
/// <param name="Diffs">The number of batched diffs.</param>
/// <param name="Lagged">How often a connection's queue was full.</param>
internal sealed record FeedCounts(
    double Diffs,
    double EncodedDiffs,
    double EncodedStates,
    double SentDiffs,
    double SentStates,
    double Lagged
)
{
    public static async Task<FeedCounts> OfAsync(HostProcess host) =>
        new(
            await host.MetricAsync("presence_feeds_diffs_total"),
            await host.MetricAsync("presence_feeds_encoded_total", "kind=\"Diff\""),
            await host.MetricAsync("presence_feeds_encoded_total", "kind=\"State\""),
            await host.MetricAsync("presence_feeds_sent_total", "kind=\"Diff\""),
            await host.MetricAsync("presence_feeds_sent_total", "kind=\"State\""),
            await host.MetricAsync("presence_feeds_lagged_total")
        );

    public static FeedCounts operator -(FeedCounts after, FeedCounts before) =>
        new(
            after.Diffs - before.Diffs,
            after.EncodedDiffs - before.EncodedDiffs,
            after.EncodedStates - before.EncodedStates,
            after.SentDiffs - before.SentDiffs,
            after.SentStates - before.SentStates,
            after.Lagged - before.Lagged
        );

    public override string ToString() =>
        $"{Diffs} diffs, for each of which {EncodedDiffs / Diffs:F2} messages were encoded and {SentDiffs / Diffs:F0} sent, and "
        + $"{EncodedStates} states for {SentStates} joins";
}
