namespace PresenceTracker;

/// <summary>
/// A timeout that can be restarted. <c>CancelAfter</c> is banned elsewhere, because it silently uses the system's timer if its source was
/// created without a clock.
/// </summary>
internal sealed class TimeoutSource(TimeSpan timeout, TimeProvider time) : CancellationTokenSource(timeout, time)
{
#pragma warning disable RS0030 // The constructor requires a clock.
    public void Restart(TimeSpan delay) => CancelAfter(delay);
#pragma warning restore RS0030
}
