using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// The sender's side of flow control for the pushes to one peer. Akka.Remote has no flow control and buffers without bound, so a peer that
/// does not acknowledge gets no more pushes. It catches up later, when gossip compares the state of the nodes.
/// </summary>
/// <param name="readDelay">A stalled node keeps pushing, because it could not read the pulls either.</param>
internal sealed class PushWindow(GossipOptions options, ReadDelay readDelay)
{
    // A saturated peer reports only its longer delays.
    private static readonly TimeSpan StallLastsFor = TimeSpan.FromSeconds(5);

    private readonly Queue<(ulong Number, int Bytes, MonotonicTime SentAt)> _unacknowledged = new();
    private MonotonicTime? _peerStalledAt;
    private ulong _last;
    private bool _isClosed;

    public int UnacknowledgedPushes => _unacknowledged.Count;

    public int UnacknowledgedBytes { get; private set; }

    /// <summary>Whether <see cref="IsOpen"/> would return false. Has no side effects.</summary>
    public bool IsBlocked(MonotonicTime now) => _isClosed || IsOlder(now, GossipOptions.PushAgeMax);

    /// <summary>Whether an acknowledgement is more than a gossip round late, so that the acknowledgement or the push may be lost.</summary>
    public bool IsOverdue(MonotonicTime now) => IsOlder(now, options.AckDelay + options.RoundInterval);

    /// <summary>Returns the number of the last push if the window is closed or an acknowledgement is overdue, else 0.</summary>
    public ulong AwaitedNumber(MonotonicTime now) => _isClosed || IsOverdue(now) ? _last : 0;

    /// <summary>
    /// Whether the peer keeps up. A peer that fell behind must acknowledge everything before it gets more pushes, because reopening a
    /// half-full window would cause one gap after another.
    /// </summary>
    public bool IsOpen(MonotonicTime now)
    {
        _isClosed = IsBlocked(now);
        return !_isClosed;
    }

    /// <returns>The number of the push, or 0 if it must not be sent.</returns>
    public ulong Reserve(int bytes, MonotonicTime now)
    {
        _isClosed |= _unacknowledged.Count > 0 && UnacknowledgedBytes + bytes > options.PushBytesMax;
        if (!IsOpen(now))
        {
            return 0;
        }

        _last++;
        UnacknowledgedBytes += bytes;
        _unacknowledged.Enqueue((_last, bytes, now));
        return _last;
    }

    /// <summary>Only the size limits the pushes to a stalled peer. Pulling them instead would take it several slow round trips.</summary>
    public void OnPeerStalled(MonotonicTime now) => _peerStalledAt = now;

    public bool HasSent(ulong number) => number <= _last;

    /// <summary>Every push up to <paramref name="number"/> is handled or lost.</summary>
    /// <returns>Whether this reopens the window, because a peer that had fallen behind has now acknowledged every push.</returns>
    public bool Acknowledge(ulong number)
    {
        while (_unacknowledged.TryPeek(out var oldest) && oldest.Number <= number)
        {
            UnacknowledgedBytes -= oldest.Bytes;
            _unacknowledged.Dequeue();
        }

        if (!_isClosed || _unacknowledged.Count > 0)
            return false;

        _isClosed = false;
        return true;
    }

    private bool IsOlder(MonotonicTime now, TimeSpan age) =>
        _unacknowledged.TryPeek(out var oldest)
        && now - oldest.SentAt > age + readDelay.Allowance(now)
        && !(now - _peerStalledAt < StallLastsFor);
}
