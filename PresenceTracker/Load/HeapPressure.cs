using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides whether live data has nearly filled the heap. Only a full garbage collection can tell live data from garbage, and a node that
/// rejects its clients may never cause one. So this class requests one, but only near the limit. Only one thread may sample.
/// </summary>
internal sealed class HeapPressure(IRuntimeSensor sensor)
{
    // The reserve is for the queues of connected clients, the presences of other nodes, and the garbage collector itself.
    private const long ReserveMax = 256 * 1024 * 1024;
    private const long ReservePerHeap = 38 * 1024 * 1024;
    private const double Gigabyte = 1024 * 1024 * 1024;

    // For each gigabyte of the heap. The longest applies while no client is waiting for room.
    private static readonly TimeSpan UrgentCollectionInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CollectionInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleCollectionInterval = TimeSpan.FromMinutes(1);

    private MonotonicTime? _requestedAt;
    private long? _collectionBeforeRequest;
    private volatile bool _hasRejected;
    private HeapState _state;

    /// <summary>Can be called from any thread.</summary>
    public void OnRejected() => _hasRejected = true;

    public HeapState Sample(MonotonicTime now)
    {
        // Read before the size, so that the size is not older than a collection that counts as ended.
        var hasCollected = _collectionBeforeRequest is { } before && sensor.LastFullCollection != before;
        if (hasCollected)
            _collectionBeforeRequest = null;

        var (limit, retained) = (sensor.HeapLimit, sensor.RetainedBytes);
        var (free, reserve) = (limit - retained, ReserveOf(limit));
        if (free > reserve + (_state == HeapState.Full ? reserve / 8 : 0))
            return _state = HeapState.HasRoom;
        if (hasCollected)
            return _state = HeapState.Full;

        // A reconnect storm can use up the reserve faster than a slow CPU collects.
        if (_state == HeapState.HasRoom && free < reserve * 7 / 8)
            _state = HeapState.Checking;

        var interval = _state switch
        {
            HeapState.Checking => UrgentCollectionInterval,
            HeapState.Full when !_hasRejected => IdleCollectionInterval,
            _ => CollectionInterval,
        };
        if (!(now - _requestedAt < interval * Math.Max(1, retained / Gigabyte)))
        {
            (_requestedAt, _collectionBeforeRequest, _hasRejected) = (now, sensor.LastFullCollection, false);
            sensor.StartFullCollection();
        }

        return _state;
    }

    // Server GC has a young generation for each CPU. It needs more room, and reports growth in larger steps.
    private long ReserveOf(long limit) => Math.Min(Math.Clamp(sensor.HeapCount * ReservePerHeap, limit / 5, limit / 5 * 2), ReserveMax);
}

/// <summary>Whether the heap has room for new clients.</summary>
internal enum HeapState
{
    HasRoom,

    /// <summary>Too little is free to admit more, but it may be garbage. A collection will tell.</summary>
    Checking,

    /// <summary>Live data has nearly filled the heap.</summary>
    Full,
}
