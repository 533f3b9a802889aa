using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Reading;

namespace PresenceTracker.Storage;

/// <summary>
/// Reads and writes last-seen rows; <see cref="LastSeenBacklog"/> decides what to write. Each write also stores this node's heartbeat,
/// the time up to which its online users were certainly online. After a crash, the heartbeat serves as their last-seen time.
/// </summary>
internal sealed class LastSeenStorage(ITrackerStore store, INodeContext node, LastSeenTimes times)
{
    private const int LargeBatchRows = 2_000;

    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BusyInterval = TimeSpan.FromSeconds(4.5);

    // In a shared database, a long transaction would block the other nodes. The node id is never 0, which marks a row as offline.
    private readonly int _batchSize = store.IsShared ? 10_000 : 60_000;
    private readonly long _nodeId = (long)node.StartedAs.Incarnation.ProcessId | 1;
    private DateTimeOffset _heartbeat = node.Clock.GetUtcNow();
    private int _largeBatchesInARow;
    private long _withdrewAt = long.MaxValue;

    /// <summary>This node's users are offline from now on, although it still lists them. Can be called from any thread.</summary>
    public void OnWithdrawn() => Volatile.Write(ref _withdrewAt, node.Clock.GetUtcNow().UtcTicks);

    public Task<List<StoredLastSeen>> ReadRecentAsync() =>
        StoreCall.RunAsync(node.SystemClock, async token =>
            (await store.ReadRecentLastSeenAsync(new LastSeenOptions().KeysMin, token).ConfigureAwait(false))
                .Select(StoredRows.Validated)
                .ToList()
        );

    /// <summary>Writes one batch.</summary>
    /// <param name="isUrgent">Whether to write even if nothing is due.</param>
    /// <returns>False if another batch is due.</returns>
    public async Task<bool> WriteAsync(bool isUrgent)
    {
        var now = node.Clock.GetUtcNow();
        if (!isUrgent && !IsDue((now - _heartbeat).Duration()))
            return true;

        var rows = times.TakeUnstored(_batchSize);
        _largeBatchesInARow = rows.Count >= LargeBatchRows ? _largeBatchesInARow + 1 : 0;

        // A full batch may leave rows queued. Keep the old heartbeat then, or a user whose leave is queued would count as online until now.
        var isLast = rows.Count < _batchSize;
        var heartbeat = isLast ? now : _heartbeat;
        var onlineUntil = Math.Min(heartbeat.UtcTicks, Volatile.Read(ref _withdrewAt));
        var isStored = false;
        try
        {
            await StoreCall
                .RunAsync(node.SystemClock, token => store.MergeLastSeenAsync(_nodeId, onlineUntil, rows, token))
                .ConfigureAwait(false);
            (isStored, _heartbeat) = (true, heartbeat);
            return isLast;
        }
        finally
        {
            times.CompleteWrite(isStored);
        }
    }

    // A local file costs this node CPU time for each page that a batch touches. So under sustained load (three large batches in a row),
    // write only every BusyInterval: larger batches share more pages.
    private bool IsDue(TimeSpan sinceHeartbeat)
    {
        var pending = times.Backlog.Count;
        var isBusy = !store.IsShared && _largeBatchesInARow >= 3 && pending >= LargeBatchRows;
        return pending == 0 ? sinceHeartbeat >= HeartbeatInterval : !isBusy || sinceHeartbeat >= BusyInterval;
    }
}
