using System.Collections.Concurrent;

namespace PresenceTracker.Diagnostics;

/// <summary>Limits a recurring log message to once per subject in ten minutes. Thread-safe.</summary>
internal sealed class LogThrottle(TimeProvider time)
{
    // A subject can be any remote address, so their number is limited. A forgotten subject is just logged again.
    private const int SubjectsMax = 1_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, long> _lastLogged = new(StringComparer.Ordinal);

    public bool ShouldLog(string subject)
    {
        if (_lastLogged.TryGetValue(subject, out var at) && time.GetElapsedTime(at) < Interval)
            return false;

        if (_lastLogged.Count >= SubjectsMax)
            _lastLogged.Clear();
        _lastLogged[subject] = time.GetTimestamp();
        return true;
    }
}
