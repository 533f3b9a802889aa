namespace PresenceTracker.Simulator.Network;

/// <summary>One direction of a link with limited bandwidth. Its messages wait in a send buffer, and leave one after the other.</summary>
internal sealed class SlowLink(int bytesPerSecond, MonotonicTime until)
{
    private static readonly TimeSpan BufferTime = TimeSpan.FromSeconds(5);

    private MonotonicTime _busyUntil;

    /// <summary>When the link regains its full bandwidth.</summary>
    public MonotonicTime Until { get; } = until;

    /// <returns>The time until the message has left; null if it is dropped because the buffer is full.</returns>
    public TimeSpan? Enqueue(int bytes, MonotonicTime now)
    {
        if (_busyUntil - now > BufferTime)
            return null;

        _busyUntil = (_busyUntil > now ? _busyUntil : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        return (_busyUntil < Until ? _busyUntil : Until) - now;
    }
}
