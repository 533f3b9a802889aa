namespace PresenceTracker.Simulator.Reporting;

/// <summary>The backend to which all nodes report. It can be down, slow, reject requests, or store a request and then fail.</summary>
internal sealed class SimulatedReceiver(SimulatedCluster cluster)
{
    // An arbitrary number. The receiver has its own generator, so that it does not change what is drawn for the cluster.
    private const ulong Salt = 0x7265636569766572;

    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan SlowLatency = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan EpisodeMax = TimeSpan.FromSeconds(25);

    // The longest backoff of the standalone server's webhook sender.
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(10);

    // How long a handler's calls pause if every event of a batch must wait.
    private static readonly TimeSpan HandlerPause = TimeSpan.FromSeconds(0.5);

    private readonly Prng _prng = new(cluster.Options.Seed ^ Salt);
    private readonly Prng _handlerPrng = new Prng(cluster.Options.Seed ^ Salt).Fork();
    private readonly SortedDictionary<string, LastReport> _lastReports = new(StringComparer.Ordinal);
    private bool _haveFaultsEnded;
    private MonotonicTime _busyUntil;

    public event Action<SimulatedNode, IReadOnlyList<KeyEvent>>? Sent;

    public ReceiverHealth Health { get; set; }

    /// <summary>If set, the receiver handles one request at a time, and needs this long for each.</summary>
    public TimeSpan? RequestTime { get; set; }

    /// <summary>Selects the keys on which the receiver throws, as a handler can. Only the events of those keys then wait.</summary>
    public Func<string, bool>? ThrowsOn { get; set; }

    public ReceiverState Fold { get; } = new();

    public int Resets { get; private set; }

    /// <summary>Returns the report that decided the state of a key; null if there was none.</summary>
    public LastReport? LastReportOf(string name) => _lastReports.GetValueOrDefault(name);

    public void StartFaults()
    {
        if (cluster.Options.Reporting is not null && _prng.Chance(0.6))
            ChangeHealth();
        if (cluster.Options.Reporting is not null && _handlerPrng.Chance(0.3))
            ChangeFailingKeys();
    }

    public void EndFaults() => (_haveFaultsEnded, Health, ThrowsOn) = (true, ReceiverHealth.Healthy, null);

    public void Send(SimulatedNode from, ReportingEffect.Send batch, Action<ReportingInput.BatchCompleted> completed)
    {
        var byFailure = batch.Events.ToLookup(report => ThrowsOn?.Invoke(report.Presence.Key) == true);
        List<KeyEvent> accepted = [.. byFailure[false]];
        List<KeyEvent> failed = [.. byFailure[true]];
        if (failed.Count > 0)
            cluster.Coverage.Add("handler threw");
        if (accepted.Count == 0)
            from.Reporter!.Schedule(HandlerPause, () => Complete(isStored: true));
        else
            Attempt(from, Complete, () => Store(from, accepted));
        Sent?.Invoke(from, batch.Events);

        // The current state of a dropped key gets a single attempt.
        void Complete(bool isStored)
        {
            List<KeyEvent> dropped = [.. isStored ? [] : accepted, .. batch.IsRetry ? failed : []];
            completed(new(batch.Shard, IsDelivered: dropped.Count == 0) { Postponed = batch.IsRetry ? [] : failed, Dropped = dropped });
        }
    }

    public void SendReset(SimulatedNode from, long before, Action<bool> completed)
    {
        Resets++;
        Attempt(from, completed, () => StoreReset(from, before));
    }

    private void Store(SimulatedNode from, IReadOnlyList<KeyEvent> events)
    {
        foreach (var report in events)
        {
            var (presence, came) = (report.Change.Presence, report.Change.Kind == PresenceEventKind.Joined);
            var name = ReceiverState.NameOf(presence.Topic, presence.Key);
            var isApplied = Fold.Apply(report.Change.Id, name, report.ChangesKey ? came : null, report.At);
            if (isApplied)
                _lastReports[name] = new LastReport(from, report.At, report, cluster.UnixMilliseconds);
            if (report.ChangesKey)
                cluster.Trace.Write(from, $"reported {name} {report.Change.Id} at {report.At}{(isApplied ? "" : ", skipped")}");
        }
    }

    private void StoreReset(SimulatedNode from, long before)
    {
        cluster.Trace.Write(from, $"reported a reset at {before}");
        foreach (var name in Fold.Reset($"{before}-reset", before))
            _lastReports[name] = new LastReport(from, before, Event: null, cluster.UnixMilliseconds);
    }

    /// <summary>A request that has been sent arrives even if its sender has ended meanwhile.</summary>
    private void Attempt(SimulatedNode from, Action<bool> completed, Action store)
    {
        var health = Health;
        cluster.Coverage.Add($"receiver: {health}");
        var now = cluster.Events.Now;
        if (RequestTime is { } time)
            _busyUntil = (_busyUntil > now ? _busyUntil : now) + time;
        var latency = (health == ReceiverHealth.Slow ? SlowLatency : Latency) * _prng.NextDouble();
        cluster.Events.After(RequestTime is null ? latency : _busyUntil - now, () =>
        {
            if (health is ReceiverHealth.Healthy or ReceiverHealth.Slow or ReceiverHealth.StoresAndFails)
                store();
            var hasFailed = health is ReceiverHealth.Down or ReceiverHealth.StoresAndFails;
            if (hasFailed)
                from.Reporter!.Schedule(BackoffMax * _prng.NextDouble(), () => Attempt(from, completed, store));
            else
                from.Reporter!.Schedule(Latency * _prng.NextDouble(), () => completed(health != ReceiverHealth.Rejects));
        });
    }

    private void ChangeFailingKeys() => cluster.Events.After(EpisodeMax * _handlerPrng.NextDouble(), () =>
        {
            if (_haveFaultsEnded)
                return;

            var oneIn = _handlerPrng.Pick<int>([0, 1, 2, 5]);
            ThrowsOn = oneIn == 0 ? null : key => StableHash.ShardOf(key, oneIn) == 0;
            cluster.Trace.Write($"receiver: throws on {(oneIn == 0 ? "no key" : $"one key in {oneIn}")}");
            ChangeFailingKeys();
        });

    private void ChangeHealth() => cluster.Events.After(EpisodeMax * _prng.NextDouble(), () =>
        {
            if (_haveFaultsEnded)
                return;

            Health = _prng.Pick(Enum.GetValues<ReceiverHealth>());
            cluster.Trace.Write($"receiver: {Health}");
            ChangeHealth();
        });
}

/// <summary>The report that decided the state of a key at the receiver.</summary>
/// <param name="Event">Null for a reset.</param>
/// <param name="StoredAt">When the receiver stored it, in Unix milliseconds.</param>
internal sealed record LastReport(SimulatedNode From, long At, KeyEvent? Event, long StoredAt);

internal enum ReceiverHealth
{
    Healthy,
    Down,
    Slow,
    StoresAndFails,
    Rejects,
}
