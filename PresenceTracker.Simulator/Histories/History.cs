namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// The clients' record of one run: their writes, what they saw, and the injected faults. Times are relative to the start of the run.
/// Recording is thread-safe, but read the history only after recording has stopped.
/// </summary>
internal sealed class History
{
    private readonly Lock _lock = new();
    private readonly List<LeaseWrite> _writes = [];
    private readonly List<WatchSession> _sessions = [];
    private readonly List<ListRead> _lists = [];
    private readonly SortedDictionary<(string Ref, int Node), SeenHolder> _seenHolders = [];
    private readonly List<Disturbance> _disturbances = [];
    private readonly List<Refusal> _refusals = [];
    private readonly List<string> _errors = [];
    private int _lastNumber;

    public IReadOnlyList<LeaseWrite> Writes => _writes;

    public IReadOnlyList<WatchSession> Sessions => _sessions;

    public IReadOnlyList<ListRead> Lists => _lists;

    /// <summary>The first list that showed each ref with each holder.</summary>
    public IEnumerable<SeenHolder> SeenHolders => _seenHolders.Values;

    public IReadOnlyList<Disturbance> Disturbances => _disturbances;

    public IReadOnlyList<Refusal> Refusals => _refusals;

    /// <summary>Errors that clients detected during the run.</summary>
    public IReadOnlyList<string> Errors => _errors;

    /// <summary>Returns a unique number that identifies a meta.</summary>
    public int NextNumber()
    {
        lock (_lock)
        {
            return ++_lastNumber;
        }
    }

    public void Add(LeaseWrite write) => Record(_writes, write);

    public void Add(WatchSession session) => Record(_sessions, session);

    public void Add(ListRead list) => Record(_lists, list);

    public void Add(SeenHolder seen)
    {
        lock (_lock)
        {
            _seenHolders.TryAdd((seen.Ref, seen.Node), seen);
        }
    }

    public void Add(Disturbance disturbance) => Record(_disturbances, disturbance);

    public void Add(Refusal refusal) => Record(_refusals, refusal);

    public void AddError(string error) => Record(_errors, error);

    /// <summary>Returns the faults of these nodes and of the links between them.</summary>
    public IEnumerable<Disturbance> DisturbancesAmong(params IEnumerable<int> nodes)
    {
        var among = new SortedSet<int>(nodes);
        return _disturbances.Where(disturbance => disturbance.IsAmong(among));
    }

    /// <summary>Returns the other faults that were active during a stop, and that may have hindered the move of its leases.</summary>
    public IEnumerable<Disturbance> DisturbancesDuring(Disturbance stop) =>
        _disturbances.Where(other => other != stop && other.Span.Overlaps(stop.IsGracefulStop ? stop.Span : stop.StalePresenceSpan));

    /// <summary>Lists the faults, and then all writes and visible presences by key and time, for diagnosing a failure.</summary>
    public IEnumerable<string> Describe(TimeSpan end)
    {
        foreach (var disturbance in _disturbances)
        {
            yield return $"{disturbance}";
        }

        var lines = _writes
            .Select(write =>
                (
                    write.Topic,
                    write.Key,
                    At: write.Began,
                    Text: $"{new Span(write.Began, write.Ended)} sent to node {write.Node}: "
                        + $"{(write.Number is { } number ? $"{number}" : "end")}{(write.IsAcknowledged ? "" : ", not acknowledged")}"
                )
            )
            .Concat(
                _sessions.SelectMany(session =>
                    session.Shown.Select(shown =>
                        (
                            session.Topic,
                            shown.Key,
                            At: shown.From,
                            Text: $"{session.SpanOf(shown, end)} shown by node {session.Node}: {shown}"
                        )
                    )
                )
            );
        foreach (
            var line in lines
                .OrderBy(line => line.Topic, StringComparer.Ordinal)
                .ThenBy(line => line.Key, StringComparer.Ordinal)
                .ThenBy(line => line.At)
        )
        {
            yield return $"{line.Topic}/{line.Key}: {line.Text}";
        }
    }

    private void Record<T>(List<T> list, T item)
    {
        lock (_lock)
        {
            list.Add(item);
        }
    }
}

/// <summary>A backend's request for the lease of one key. Each backend sends its requests one at a time.</summary>
/// <param name="Number">The unique number of the meta, or null if the request ends the lease.</param>
/// <param name="Node">The node that received the request.</param>
/// <param name="Ended">When the response arrived or the request timed out.</param>
/// <param name="IsAcknowledged">If false, the request may still take effect, possibly later.</param>
internal sealed record LeaseWrite(string Topic, string Key, int? Number, int Node, TimeSpan Began, TimeSpan Ended, bool IsAcknowledged)
{
    /// <summary>The duration of a lease.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);
}
