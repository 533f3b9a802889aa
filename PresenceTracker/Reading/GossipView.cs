using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Reading;

/// <summary>
/// A snapshot of replication progress, for metrics and node statuses. It is at most a second old. Only the gossip actor writes it; any
/// thread can read it without a lock.
/// </summary>
internal sealed class GossipView
{
    // A snapshot costs O(peers), too much for every input to the core. An idle node has one input per second, hence the maximum age.
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(100);

    private IReadOnlyList<PeerProgress> _peers = [];
    private long _rounds;
    private MonotonicTime? _publishedAt;

    public IReadOnlyList<PeerProgress> Peers => Volatile.Read(ref _peers);

    public long Rounds => Volatile.Read(ref _rounds);

    /// <summary>Takes a new snapshot unless the last one is recent. Call it after each input to the core.</summary>
    public void Publish(GossipCore core, MonotonicTime now)
    {
        if (_publishedAt is { } at && now - at < RefreshInterval)
        {
            return;
        }

        _publishedAt = now;
        Volatile.Write(ref _peers, core.Progress(now));
        Volatile.Write(ref _rounds, core.Rounds);
    }
}
