using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Discovery;

/// <summary>
/// Polls every discovery source for nodes, and reports the addresses to contact to its parent, the monitor. A source that is currently
/// failing keeps its last result, so a DNS outage does not remove any seeds.
/// </summary>
internal sealed class DiscoveryActor : ReceiveActor, IWithTimers
{
    public const string Name = "discovery";

    /// <summary>The number of initial polls that run one second apart, so that nodes that start together find each other quickly.</summary>
    public const int StartupPolls = 10;

    private static readonly TimeSpan StartupInterval = TimeSpan.FromSeconds(1);

    private readonly PresenceMetrics _metrics;
    private readonly DiscoveryOptions _options;
    private readonly ImmutableArray<DiscoveryState> _methods;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly LoopbackWarning _loopback;
    private Discovered _reported;

    public DiscoveryActor(PresenceMetrics metrics, DiscoveryOptions options)
    {
        _metrics = metrics;
        _options = options;
        _methods = [.. options.Discoveries.Select(discovery => new DiscoveryState(discovery))];
        _loopback = new LoopbackWarning(_log, options.Self);
        _reported = Discovered.Pending(options.Discoveries);
        Receive<PollDue>(due => Poll(due.Method));
        Receive<Polled>(polled => OnPolled(polled.Method, polled.Result));
        Receive<Status.Failure>(failure => throw new InvalidOperationException("A discovery method failed.", failure.Cause));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        // Warn now, because a node on loopback receives no multicast from other machines, so no result would trigger the warning.
        if (_methods.Any(method => method.Discovery.Source == DiscoverySource.Multicast))
            _loopback.Warn("Multicast discovery is enabled");

        var self = Self;
        foreach (var method in _methods)
        {
            // Coalesce the notifications, so that at most one is in the mailbox.
            method.Discovery.Begin(() =>
            {
                if (method.TryMarkChangePending())
                {
                    self.Tell(new PollDue(method));
                }
            });
            Poll(method);
        }
    }

    protected override void PostStop()
    {
        _stopping.Cancel();
        _stopping.Dispose();
        foreach (var method in _methods)
        {
            method.Discovery.Dispose();
        }
    }

    private void Poll(DiscoveryState method)
    {
        method.ClearPendingChange();
        if (method.IsPolling)
        {
            method.MustPollAgain = true;
            return;
        }

        method.IsPolling = true;
        method.MustPollAgain = false;
        method.PollCount++;
        method.Discovery.PollAsync(_stopping.Token).PipeTo(Self, success: result => new Polled(method, result));
    }

    private void OnPolled(DiscoveryState method, DiscoveryResult result)
    {
        method.IsPolling = false;
        foreach (var fault in result.Faults)
        {
            _metrics.DiscoveryFailed(method.Discovery.Source.ToString(), fault.Kind.ToString(), fault.Count);
        }

        if (method.UpdateStatus(result.Faults) is { } status)
        {
            _log.DiscoveryStatusChanged(method.Discovery.Name, status);
        }

        if (!(_options.WaitsForPeers && MayHaveMissedAllPeers(result)))
            method.Found = result.Addresses ?? method.Found;
        ReportToMonitor();
        if (method.MustPollAgain)
        {
            Poll(method);
        }
        else
        {
            var isStartup = method.PollCount < StartupPolls && StartupInterval < _options.Interval;
            Timers.StartSingleTimer(method, new PollDue(method), isStartup ? StartupInterval : _options.Interval);
        }
    }

    // For example, SRV records name several nodes, but only this node's name has resolved.
    private bool MayHaveMissedAllPeers(DiscoveryResult result) =>
        result.Faults.Any(fault => fault.Kind is DiscoveryFaultKind.Unresolved or DiscoveryFaultKind.BadLine)
        && (result.Addresses ?? []).All(address => address == _options.Self);

    private void ReportToMonitor()
    {
        var all = _methods.SelectMany(method => method.Found ?? []).Distinct().Take(_options.AddressesMax).ToImmutableArray();
        var hasOthers = all.Any(address => address != _options.Self);
        var pending = _methods.Where(method => !hasOthers && method.Found is null).Select(method => method.Discovery.Name);
        var found = new Discovered(all, [.. pending]);

        // Only a waiting node reports which lookups are pending.
        var awaitsSame = _options.WaitsForPeers
            ? found.PendingLookups.SequenceEqual(_reported.PendingLookups)
            : found.AwaitsMore == _reported.AwaitsMore;
        if (awaitsSame && all.SequenceEqual(_reported.Addresses))
        {
            return;
        }

        _log.NodesDiscovered(string.Join(", ", all));
        _loopback.WarnIfRemote(all);
        _reported = found;
        Context.Parent.Tell(found);
    }

    private sealed record PollDue(DiscoveryState Method);

    private sealed record Polled(DiscoveryState Method, DiscoveryResult Result);
}

/// <summary>The addresses found by all sources. Replaces the previous result.</summary>
/// <param name="PendingLookups">The sources that have not yet been polled successfully. Empty if another node has been found.</param>
internal sealed record Discovered(ImmutableArray<string> Addresses, ImmutableArray<string> PendingLookups)
{
    public bool AwaitsMore => !PendingLookups.IsEmpty;

    public static Discovered Pending(IEnumerable<IDiscovery> sources) => new([], [.. sources.Select(source => source.Name)]);
}

/// <summary>The polling state of one discovery method. Only <see cref="TryMarkChangePending"/> may be called outside the actor.</summary>
internal sealed class DiscoveryState(IDiscovery discovery)
{
    private int _isChangePending;
    private string _faults = "";

    public IDiscovery Discovery { get; } = discovery;

    /// <summary>The last addresses found; null until a poll succeeds.</summary>
    public ImmutableArray<string>? Found { get; set; }

    public bool IsPolling { get; set; }

    /// <summary>Whether another poll was requested during the current one.</summary>
    public bool MustPollAgain { get; set; }

    public long PollCount { get; set; }

    /// <summary>Returns true only for the first change notification since the last poll began. Thread-safe.</summary>
    public bool TryMarkChangePending() => Interlocked.Exchange(ref _isChangePending, 1) == 0;

    public void ClearPendingChange() => Volatile.Write(ref _isChangePending, 0);

    /// <summary>Records a poll's errors. Returns the status to log, or null if it has not changed since the last poll.</summary>
    public string? UpdateStatus(ImmutableArray<DiscoveryFault> faults)
    {
        var status = string.Join("; ", faults.Select(fault => fault.Detail).OfType<string>());
        if (status == _faults)
        {
            return null;
        }

        _faults = status;
        return status.Length > 0 ? status : "recovered";
    }
}
