namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// A model of a backend that tracks, renews, updates and ends leases through random nodes, and records the results. The caller sends its
/// requests, over HTTP or in the simulator.
/// </summary>
internal sealed class Backend(History history, string topic, string name, int keyCount, int nodes, Prng prng)
{
    public static readonly ImmutableArray<string> Topics = ["room:0", "room:1", "room:2"];

    private const int PerTopic = 8;

    // The first backend of each topic has several keys, and tracks them in one bulk request.
    private const int BulkKeys = 8;

    private const double EndProbability = 0.15;
    private const double UpdateProbability = 0.45;
    private const int TriesMax = 100;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    private readonly List<string> _unknownOutcomes = [];
    private int _generation;
    private int[]? _metaNumbers;
    private bool _hasUnknownOutcome;
    private int _tries;
    private TimeSpan? _refusedSince;

    public string Topic { get; } = topic;

    private IEnumerable<string> Keys => Enumerable.Range(0, keyCount).Select(key => $"{name}.{_generation}.{key}");

    /// <summary>Creates the backends of all topics.</summary>
    public static ImmutableArray<Backend> All(History history, int nodes, Prng prng) =>
        [
            .. from topic in Topics
            from number in Enumerable.Range(0, PerTopic)
            select new Backend(history, topic, $"{topic}-{number}", number == 0 ? BulkKeys : 1, nodes, prng.Fork()),
        ];

    /// <summary>Returns the expected list of a topic: one line per key, with its meta's number. No step may be in progress.</summary>
    public static SortedSet<string> ExpectedIn(string topic, IEnumerable<Backend> backends) =>
        new(
            backends
                .Where(backend => backend.Topic == topic)
                .SelectMany(backend => backend.Keys.Zip(backend._metaNumbers ?? [], (key, number) => $"{key}: {number}")),
            StringComparer.Ordinal
        );

    /// <summary>Returns a random delay before the next step.</summary>
    public TimeSpan NextPause() => prng.Between(PauseMin, PauseMax);

    /// <summary>Picks the node for the next request.</summary>
    public int NextNode() => prng.Next(nodes);

    /// <summary>
    /// Returns the requests of one random step: one that tracks all keys, or one per key to end them. Retry each request until
    /// <see cref="RecordResult"/> returns true before you move to the next.
    /// </summary>
    public IEnumerable<ImmutableArray<LeaseChange>> Step()
    {
        var choice = prng.NextDouble();
        if (_metaNumbers is not null && choice < EndProbability)
        {
            var keys = Keys.ToList();
            foreach (var key in keys)
            {
                yield return [new LeaseChange(key, null)];
            }

            _metaNumbers = null;
            if (_hasUnknownOutcome)
            {
                // An unacknowledged request may take effect later, so the state of these keys is unknown. Switch to new keys.
                _unknownOutcomes.AddRange(keys);
                _hasUnknownOutcome = false;
                _generation++;
            }

            yield break;
        }

        if (_metaNumbers is null || choice < EndProbability + UpdateProbability)
        {
            _metaNumbers = [.. Keys.Select(_ => history.NextNumber())];
        }

        yield return Tracked(_metaNumbers);
    }

    /// <summary>Returns the final requests, which end the keys whose state is unknown and renew the current keys.</summary>
    public IEnumerable<ImmutableArray<LeaseChange>> Reconcile()
    {
        foreach (var key in _unknownOutcomes)
        {
            yield return [new LeaseChange(key, null)];
        }

        if (_metaNumbers is not null)
        {
            yield return Tracked(_metaNumbers);
        }
    }

    /// <summary>Records the result of a request.</summary>
    /// <param name="text">The node's response.</param>
    /// <returns>True if the request is complete, or false if it must be retried.</returns>
    /// <exception cref="TimeoutException">The retry limit is reached.</exception>
    public bool RecordResult(ImmutableArray<LeaseChange> changes, int node, Span span, WriteAnswer answer, string text)
    {
        foreach (var (key, number) in changes)
        {
            history.Add(new LeaseWrite(Topic, key, number, node, span.From, span.To, answer == WriteAnswer.Done));
        }

        RecordRefusal(node, span, answer, text);
        _hasUnknownOutcome |= answer != WriteAnswer.Done;
        if (answer is WriteAnswer.Done or WriteAnswer.NotTracked)
        {
            _tries = 0;
            return true;
        }

        return ++_tries < TriesMax ? false : throw new TimeoutException($"no node has answered {name} in {TriesMax} tries");
    }

    private ImmutableArray<LeaseChange> Tracked(int[] numbers) => [.. Keys.Zip(numbers, (key, number) => new LeaseChange(key, number))];

    /// <summary>Records only repeated rejections, because a busy machine can cause a single timeout of the lease's holder.</summary>
    private void RecordRefusal(int node, Span span, WriteAnswer answer, string text)
    {
        if (answer == WriteAnswer.Refused && _refusedSince is { } since)
        {
            history.Add(new Refusal(node, IsStream: false, new Span(since, span.To), text));
        }
        else
        {
            _refusedSince = answer == WriteAnswer.Refused ? span.From : null;
        }
    }
}

/// <summary>A requested change to the lease of one key.</summary>
/// <param name="Number">The number of the new meta, or null to end the lease.</param>
internal readonly record struct LeaseChange(string Key, int? Number);

/// <summary>The outcome of a backend's write.</summary>
internal enum WriteAnswer
{
    /// <summary>No response, or a partial failure. The node is stopped or paused.</summary>
    None,

    Done,

    /// <summary>The node found no lease to end. An unreachable node may still hold it.</summary>
    NotTracked,

    /// <summary>The node is temporarily unavailable. The write may still take effect.</summary>
    Refused,
}
