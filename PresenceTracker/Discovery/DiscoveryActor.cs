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

    /// <summary>So many looks from the start come each second: others may start at the same moment, and be found a little later.</summary>
    public const int EagerLooks = 10;

    private static readonly TimeSpan EagerInterval = TimeSpan.FromSeconds(1);

    private readonly PresenceMetrics _metrics;
    private readonly DiscoveryOptions _options;
    private readonly ImmutableArray<DiscoveryState> _methods;
    private readonly CancellationTokenSource _ending = new();
    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly LoopbackWarning _loopback;
    private Discovered _told = new([], AwaitsMore: true);

    public DiscoveryActor(PresenceMetrics metrics, DiscoveryOptions options)
    {
        _metrics = metrics;
        _options = options;
        _methods = [.. options.Discoveries.Select(discovery => new DiscoveryState(discovery))];
        _loopback = new LoopbackWarning(_log, options.Self);
        Receive<LookDue>(due => Look(_methods[due.Method]));
        Receive<Looked>(looked => Take(looked.Method, looked.Finding));
        Receive<Status.Failure>(failure => throw new InvalidOperationException("A discovery method failed.", failure.Cause));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        // By multicast such a node hears of no other machine, so that there would never be anything to warn of later.
        if (_methods.Any(method => method.Discovery.Source == DiscoverySource.Multicast))
            _loopback.Say("Multicast discovery is enabled");

        var self = Self;
        foreach (var (index, method) in _methods.Index())
        {
            // Whatever the world does, one such message waits at most.
            method.Discovery.Begin(() =>
            {
                if (method.TryClaimHint())
                {
                    self.Tell(new LookDue(index));
                }
            });
            Look(method);
        }
    }

    protected override void PostStop()
    {
        _ending.Cancel();
        _ending.Dispose();
        foreach (var method in _methods)
        {
            method.Discovery.Dispose();
        }
    }

    private void Look(DiscoveryState method)
    {
        method.ForgetHint();
        if (method.IsLooking)
        {
            method.LooksAgain = true;
            return;
        }

        method.IsLooking = true;
        method.LooksAgain = false;
        method.Looks++;
        method.Discovery.LookAsync(_ending.Token).PipeTo(Self, success: finding => new Looked(method, finding));
    }

    private void Take(DiscoveryState method, Finding finding)
    {
        method.IsLooking = false;
        foreach (var fault in finding.Faults)
        {
            _metrics.DiscoveryFailed(method.Discovery.Source.ToString(), fault.Kind.ToString(), fault.Count);
        }

        if (method.IsNews(finding.Faults) is { } news)
        {
            _log.DiscoveryStatusChanged(method.Discovery.Name, news);
        }

        method.Found = finding.Addresses ?? method.Found;
        TellMonitor();
        if (method.LooksAgain)
        {
            Look(method);
        }
        else
        {
            var index = _methods.IndexOf(method);
            var isEager = method.Looks < EagerLooks && EagerInterval < _options.Interval;
            Timers.StartSingleTimer(index, new LookDue(index), isEager ? EagerInterval : _options.Interval);
        }
    }

    private void TellMonitor()
    {
        ImmutableArray<string> all =
        [
            .. _methods.SelectMany(method => method.Found ?? []).Distinct(StringComparer.Ordinal).Take(_options.AddressesMax),
        ];
        var hasOthers = all.Any(address => address != _options.Self);
        var found = new Discovered(all, AwaitsMore: !hasOthers && _methods.Any(method => method.Found is null));
        if (found.AwaitsMore == _told.AwaitsMore && found.Addresses.SequenceEqual(_told.Addresses, StringComparer.Ordinal))
        {
            return;
        }

        _log.NodesDiscovered(string.Join(", ", all));
        _loopback.Consider(all);
        _told = found;
        Context.Parent.Tell(found);
    }

    private sealed record LookDue(int Method);

    private sealed record Looked(DiscoveryState Method, Finding Finding);
}

/// <summary>The addresses found by all sources. Replaces the previous result.</summary>
/// <param name="AwaitsMore">Whether no other node has been found yet and some source has not yet been polled successfully.</param>
internal sealed record Discovered(ImmutableArray<string> Addresses, bool AwaitsMore);

/// <summary>One way to find nodes, and how far it has come. Used by one actor alone, except for its hint.</summary>
internal sealed class DiscoveryState(IDiscovery discovery)
{
    private int _hasHint;
    private string _faults = "";

    public IDiscovery Discovery { get; } = discovery;

    /// <summary>What it has found last; null if it has not found anything yet.</summary>
    public ImmutableArray<string>? Found { get; set; }

    public bool IsLooking { get; set; }

    /// <summary>Whether there was a reason to look while it was looking.</summary>
    public bool LooksAgain { get; set; }

    public long Looks { get; set; }

    /// <summary>Returns true only for the first change hint since the last poll began. Thread-safe.</summary>
    public bool TryClaimHint() => Interlocked.Exchange(ref _hasHint, 1) == 0;

    public void ForgetHint() => Volatile.Write(ref _hasHint, 0);

    /// <summary>
    /// The description of the source's errors, unless it is the same as last time. Unchanged errors are not reported again.
    /// </summary>
    public string? IsNews(ImmutableArray<DiscoveryFault> faults)
    {
        var told = string.Join("; ", faults.Select(fault => fault.Detail).OfType<string>());
        if (told == _faults)
        {
            return null;
        }

        _faults = told;
        return told.Length > 0 ? told : "recovered";
    }
}
