using System.Net.Sockets;
using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Histories;
using PresenceTracker.Simulator.Workloads;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>
/// A fault injection run with writing backends, reading clients and faults, all derived from one seed. Disposing it stops the clients, but
/// not the Hosts.
/// </summary>
internal sealed class FaultRun : IAsyncDisposable
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(100);

    private readonly HostCluster _cluster;
    private readonly History _history;
    private readonly Stopwatch _clock;
    private readonly FaultPlayer _player;
    private readonly bool _hasPairLinks;
    private readonly Prng _prng;
    private readonly List<HttpClient> _clients;
    private readonly List<HostWatch> _watches;
    private readonly IReadOnlyList<Backend> _backends;
    private readonly List<LeaseKeeper> _keepers;

    /// <param name="clock">The clock for the history's timestamps, just started.</param>
    public FaultRun(HostCluster cluster, ILinkFaults links, History history, Stopwatch clock, int seed)
    {
        _cluster = cluster;
        _history = history;
        _clock = clock;
        _player = new FaultPlayer(cluster, links, history, clock);
        _hasPairLinks = links.HasPairLinks;
        _prng = new Prng((ulong)seed);
        _clients = [.. cluster.Hosts.Select(host => new HttpClient { BaseAddress = host.Url, Timeout = ReplyTimeout })];
        _watches =
        [
            .. cluster.Hosts.SelectMany(
                (host, index) => Backend.Topics.Select(topic => new HostWatch(history, clock, cluster, index, host.Url, topic))
            ),
        ];
        _backends = Backend.All(history, _clients.Count, _prng);
        _keepers = [.. _backends.Select(backend => new LeaseKeeper(backend, history, clock, _clients))];
    }

    public async Task PlayAsync(TimeSpan length, TimeSpan longestFault)
    {
        using var end = new CancellationTokenSource();
        Task[] load = [.. _keepers.Select(keeper => keeper.RunAsync(end.Token)), ReadListsAsync(_prng.Fork(), end.Token)];
        try
        {
            await _player.PlayAsync(new DisturbanceSchedule(_prng, _clients.Count, longestFault, _hasPairLinks), length);
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(load);
        }
    }

    /// <summary>
    /// Waits until every Host lists exactly the backends' presences. The backends confirm their state once and then stop writing, because
    /// further writes would hide lost presences and ghosts (presences that stay listed after they have ended).
    /// </summary>
    /// <param name="timeout">Measured from the end of the last fault.</param>
    /// <returns>The time since the last fault, including the quiet period after it.</returns>
    public async Task<TimeSpan> ConvergeAsync(TimeSpan timeout)
    {
        var lastFault = _history.Disturbances.Max(disturbance => disturbance.Span.To);
        await _cluster.ReadyAsync();
        await Task.WhenAll(_keepers.Select(keeper => keeper.SettleAsync()));
        await Eventually.HoldsAsync("all Hosts list what the backends keep", timeout - (_clock.Elapsed - lastFault), DifferenceAsync);
        return _clock.Elapsed - lastFault;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var watch in _watches)
        {
            await watch.DisposeAsync();
        }

        _clients.ForEach(client => client.Dispose());
    }

    private async Task ReadListsAsync(Prng prng, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            var (host, topic, began) = (prng.Next(_clients.Count), prng.Pick(Backend.Topics), _clock.Elapsed);
            try
            {
                var list = await _clients[host].GetFromJsonAsync<JsonObject>(WebServer.PathOf(topic, "presences?nodes=true"));
                var shown = HostWatch.ParsePresences(list!, _cluster, _clock.Elapsed).ToList();
                _history.Add(new ListRead(host, topic, began, _clock.Elapsed, WatchSession.Digest(shown.Select(one => one.Ref))));
                shown.ForEach(one => _history.Add(new SeenHolder(one.Ref, one.Holder, one.From)));
            }
            catch (Exception unanswered) when (unanswered is HttpRequestException or SocketException or OperationCanceledException)
            {
                // The Host was killed or is paused.
            }

            await Pace.DelayAsync(ReadInterval, end);
        }
    }

    /// <returns>Null if every Host lists exactly the backends' keys, each once and with its latest meta.</returns>
    private async Task<string?> DifferenceAsync()
    {
        foreach (var topic in Backend.Topics)
        {
            var expected = Backend.ExpectedIn(topic, _backends);
            foreach (var host in _cluster.Hosts)
            {
                var state = await host.StateAsync(topic);
                List<string> listed =
                [
                    .. state.SelectMany(entry => entry.Value!["metas"]!.AsArray().Select(meta => $"{entry.Key}: {meta!["n"]}")),
                ];
                if (ListDifference.Of($"in {topic} {host.Name}", expected, listed) is { } difference)
                {
                    return difference;
                }
            }
        }

        return null;
    }
}
