namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Reports the first change of a room's state at once, and further ones at the end of the interval. Thread-safe.</summary>
internal sealed class StateThrottle(TimeProvider clock, Func<TimeSpan> interval, Action report)
{
    private readonly Lock _gate = new();
    private long? _reportedAt;
    private bool _isWaiting;

    public void OnChanged()
    {
        TimeSpan remaining;
        lock (_gate)
        {
            if (_isWaiting)
                return;

            remaining = _reportedAt is { } last ? interval() - clock.GetElapsedTime(last) : TimeSpan.Zero;
            _isWaiting = true;
        }

        if (remaining > TimeSpan.Zero)
            _ = ReportAfterAsync(remaining);
        else
            Report();
    }

    private async Task ReportAfterAsync(TimeSpan delay)
    {
        await Task.Delay(delay, clock).ConfigureAwait(false);
        Report();
    }

    private void Report()
    {
        lock (_gate)
        {
            _isWaiting = false;
            _reportedAt = clock.GetTimestamp();
        }

        report();
    }
}
