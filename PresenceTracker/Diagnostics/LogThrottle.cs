using System.Collections.Concurrent;

namespace PresenceTracker.Diagnostics;

/// <summary>Limits a recurring log message to once per subject in each <see cref="Interval"/>. Thread-safe.</summary>
internal sealed class LogThrottle(TimeProvider time)
{
    // A subject can be any remote address, so their number is limited. A forgotten subject is just logged again.
    private const int SubjectsMax = 1_000;

    private readonly ConcurrentDictionary<string, long> _lastLogged = new(StringComparer.Ordinal);

    public TimeSpan Interval { get; init; } = TimeSpan.FromMinutes(10);

    public bool ShouldLog(string subject)
    {
        var now = time.GetTimestamp();
        if (_lastLogged.TryGetValue(subject, out var last))
            return time.GetElapsedTime(last, now) >= Interval && _lastLogged.TryUpdate(subject, now, last);

        if (_lastLogged.Count >= SubjectsMax)
            _lastLogged.Clear();
        return _lastLogged.TryAdd(subject, now);
    }
}
