namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// What happened in one run as its clients know it: what was written, what was shown, and what was done to the nodes. Times are those since
/// its begin, by whatever clock the clients have.
/// </summary>
/// <remarks>Thread-safe while it is recorded; what is recorded is read when nobody records any more.</remarks>
internal sealed class History
{
    private readonly Lock _lock = new();
    private readonly List<LeaseWrite> _writes = [];
    private readonly List<WatchSession> _sessions = [];
    private readonly List<ListRead> _lists = [];
    private readonly List<Disturbance> _disturbances = [];
    private readonly List<Refusal> _refusals = [];
    private readonly List<string> _faults = [];
    private int _lastNumber;

    public IReadOnlyList<LeaseWrite> Writes => _writes;

    public IReadOnlyList<WatchSession> Sessions => _sessions;

    public IReadOnlyList<ListRead> Lists => _lists;

    public IReadOnlyList<Disturbance> Disturbances => _disturbances;

    public IReadOnlyList<Refusal> Refusals => _refusals;

    /// <summary>What was seen to be wrong at once.</summary>
    public IReadOnlyList<string> Faults => _faults;

    /// <summary>For a meta that no other is equal to.</summary>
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

    public void Add(Disturbance disturbance) => Record(_disturbances, disturbance);

    public void Add(Refusal refusal) => Record(_refusals, refusal);

    public void AddFault(string fault) => Record(_faults, fault);

    /// <summary>What was done to these nodes, or to links between them.</summary>
    public IEnumerable<Disturbance> DisturbancesAmong(params IEnumerable<int> nodes)
    {
        var among = new SortedSet<int>(nodes);
        return _disturbances.Where(disturbance => disturbance.IsAmong(among));
    }

    /// <summary>When each ref was shown by any node for the first time.</summary>
    public SortedDictionary<string, TimeSpan> FirstShown()
    {
        var first = new SortedDictionary<string, TimeSpan>(StringComparer.Ordinal);
        foreach (var shown in _sessions.SelectMany(session => session.Shown))
        {
            first[shown.Ref] = first.TryGetValue(shown.Ref, out var before) && before < shown.From ? before : shown.From;
        }

        return first;
    }

    /// <summary>Everything that was written and shown, by key and in its order, for whoever has to find out what went wrong.</summary>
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
                    Text: $"{new Span(write.Began, write.Ended)} sent to node {write.Through}: "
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

/// <summary>One request about the lease of a key, as the backend that sent it knows it. The backend sends the next one after it.</summary>
/// <param name="Number">Of the meta that the key was given, which no other key has; null for an end.</param>
/// <param name="Through">Which node was asked.</param>
/// <param name="Ended">When it was answered, or given up.</param>
/// <param name="IsAcknowledged">If not, it may have had its effect all the same, or have it later.</param>
internal sealed record LeaseWrite(string Topic, string Key, int? Number, int Through, TimeSpan Began, TimeSpan Ended, bool IsAcknowledged)
{
    /// <summary>For how long a lease lasts that nobody renews.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);
}
