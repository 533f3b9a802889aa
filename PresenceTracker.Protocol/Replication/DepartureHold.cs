using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Decides how long a departed node's users stay listed here (the hold), so that they do not appear offline while they reconnect elsewhere.
/// Each presence that stays listed is <em>missing</em> until an <em>arrival</em>: a new one with the same topic and key. Arrivals are
/// counted per second, from <c>Lookback</c> before the departure to a minute after it. The hold ends after a long pause in them, or with
/// that minute. Thread-safe: all shards share it, because a small shard sees too few to tell a pause from the end.
/// </summary>
internal sealed class DepartureHold
{
    /// <summary>How long an arrival is remembered while its user's node is up, because clients notice a departure first.</summary>
    internal static readonly TimeSpan Lookback = TimeSpan.FromSeconds(LookbackSeconds);

    private const int LookbackSeconds = 15;
    private const int SecondsMax = 60;

    // Clients back off, so they arrive in waves (SignalR retries at 0, 2, 12 and 42 s), and the pause that ends the hold must grow too.
    private const int PauseSecondsMin = 15;
    private const int PauseGrowth = 2;

    // A crash is suspected within this time. Earlier arrivals are clients that a stopping node sent away, and say nothing about backoff.
    private const int NoticedWithinSeconds = 5;

    // Arrivals within RateSeconds are a trickle, which does not prolong the hold, if all have one key, or if at that rate the missing
    // presences would need more than SecondsMax to arrive. ProgressMax arrivals with several keys are never a trickle.
    private const int RateSeconds = 3;
    private const int ProgressMax = 100;

    private readonly Lock _lock = new();
    private readonly Tally[] _arrivalsBySecond = new Tally[LookbackSeconds + SecondsMax];
    private readonly MonotonicTime _origin;
    private int _missing;

    /// <param name="began">When the departed node, whose process id is <c>process</c>, was first suspected, or left.</param>
    internal DepartureHold(ulong process, MonotonicTime began) => (Process, _origin) = (process, began + -Lookback);

    internal ulong Process { get; }

    /// <summary>The latest possible <see cref="End"/>.</summary>
    internal MonotonicTime Limit => _origin + TimeSpan.FromSeconds(_arrivalsBySecond.Length);

    /// <summary>When the hold ends unless more users arrive; null if there has been no more than a trickle.</summary>
    internal MonotonicTime? End
    {
        get
        {
            lock (_lock)
                return EndSecond() is { } end ? _origin + TimeSpan.FromSeconds(Math.Min(end, _arrivalsBySecond.Length)) : null;
        }
    }

    /// <summary>Returns the process that the effect shows to be responding, which ends its departure. Null for other effects.</summary>
    internal static ulong? EndedBy(MembershipEffect effect) =>
        effect switch
        {
            MembershipEffect.NodeLive(var record) => record.Node.Incarnation.ProcessId,
            MembershipEffect.NodeRenamed(_, var record) => record.Node.Incarnation.ProcessId,
            MembershipEffect.NodeTrusted(var node) => node.Incarnation.ProcessId,
            _ => null,
        };

    internal void AddMissing()
    {
        lock (_lock)
            _missing++;
    }

    /// <param name="wasMissing">Whether <see cref="AddMissing"/> has counted the presence that the arrival replaces.</param>
    internal void AddArrival(string key, MonotonicTime at, bool wasMissing)
    {
        if (at < _origin || at >= Limit)
            return;

        lock (_lock)
        {
            ref var tally = ref _arrivalsBySecond[(int)(at - _origin).TotalSeconds];
            tally = tally.Plus(new Tally(1, key));
            _missing -= wasMissing ? 1 : 0;
        }
    }

    // Finds the first and last second with more than a trickle. The hold ends one pause after the last; the pause grows with the time
    // between them. Only the present number of missing presences is known, so the loop goes back in time and adds each second's arrivals.
    private int? EndSecond()
    {
        var (missing, first) = (_missing, LookbackSeconds);
        int? last = null;
        for (var second = _arrivalsBySecond.Length - 1; second >= 0; second--)
        {
            if (_arrivalsBySecond[second].Count == 0)
                continue;

            var arrivals = default(Tally);
            for (var earlier = Math.Max(0, second + 1 - RateSeconds); earlier <= second; earlier++)
                arrivals = arrivals.Plus(_arrivalsBySecond[earlier]);
            if (arrivals.OnlyKey is null && arrivals.Count >= Math.Min(missing / (SecondsMax / RateSeconds), ProgressMax))
                (first, last) = (Math.Min(first, second), last ?? second);
            missing += _arrivalsBySecond[second].Count;
        }

        first = Math.Max(first, LookbackSeconds - NoticedWithinSeconds);
        return last is { } latest ? latest + 1 + PauseSecondsMin + (PauseGrowth * Math.Max(0, latest - first)) : null;
    }

    /// <param name="OnlyKey">The key of all these arrivals; null if there are several keys.</param>
    private readonly record struct Tally(int Count, string? OnlyKey)
    {
        public Tally Plus(Tally other) =>
            Count == 0 ? other
            : other.Count == 0 ? this
            : new Tally(Count + other.Count, OnlyKey == other.OnlyKey ? OnlyKey : null);
    }
}
