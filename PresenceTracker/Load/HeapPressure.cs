using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides whether live data has nearly filled the heap, and our clients are a real part of it. Only a full garbage collection can tell
/// live data from garbage, and a node that rejects its clients may never cause one. So this class requests one. Only one thread may sample.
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

    private readonly HeapEstimate _estimate = new(sensor);
    private MonotonicTime? _requestedAt;
    private MonotonicTime _confirmedAt;
    private long? _collectionBefore;
    private volatile bool _hasEndpoints;
    private volatile bool _hasNewcomer;
    private volatile bool _hasOutgrownSample;
    private long _uncheckedBytesMax = long.MaxValue;
    private HeapState _state;

    /// <summary>Whether new connections have used up the room that the last sample found.</summary>
    public bool HasOutgrownSample => _hasOutgrownSample;

    /// <summary>Can be called from any thread.</summary>
    /// <param name="bytes">The estimated memory of a new connection; negative for one that has ended.</param>
    public void CountConnection(long bytes) => _hasOutgrownSample = _estimate.Add(bytes) > Volatile.Read(ref _uncheckedBytesMax);

    /// <summary>Can be called from any thread.</summary>
    public void OnNewcomer() => (_hasEndpoints, _hasNewcomer) = (true, true);

    /// <param name="ownBytes">The estimated memory of our clients and presences.</param>
    public HeapState Sample(long ownBytes, MonotonicTime now)
    {
        // Read before the size, so that the size is not older than a collection that counts as ended.
        var hasCollected = _collectionBefore is { } before && sensor.LastFullCollection != before;
        if (hasCollected)
            _collectionBefore = null;

        // While our part is small, a newcomer takes little of what is free, and rejecting it would not save the process.
        var (limit, retained) = (sensor.HeapLimit, _estimate.Bytes);
        var (free, reserve) = (Math.Max(0, limit - retained), Math.Min(ReserveOf(limit), 2 * ownBytes));
        var freeMin = reserve * 7 / 8;
        Volatile.Write(ref _uncheckedBytesMax, limit - freeMin);
        _hasOutgrownSample = false;
        if (free >= reserve + (_state >= HeapState.Full ? reserve / 8 : 0))
            return _state = HeapState.HasRoom;

        var gigabytes = Math.Max(1, retained / Gigabyte);
        if (hasCollected)
            (_state, _confirmedAt) = (HeapState.Full, now);
        else if (_state == HeapState.Full && now - _confirmedAt >= CollectionInterval * gigabytes)
            _state = HeapState.WasFull;
        else if (_state == HeapState.HasRoom && free < freeMin)
            _state = HeapState.Checking; // A reconnect storm can use up the reserve faster than a slow CPU collects.

        var interval = _state switch
        {
            HeapState.Checking => UrgentCollectionInterval,
            HeapState.WasFull when !_hasNewcomer => IdleCollectionInterval,
            _ => CollectionInterval,
        };
        if (!_hasEndpoints)
        {
            // There is no client to reject, so the runtime's own next collection is soon enough. It can take hours, so a verdict expires.
            _collectionBefore ??= sensor.LastFullCollection;
            if (_state == HeapState.WasFull && now - _confirmedAt >= IdleCollectionInterval * gigabytes)
                _state = HeapState.Checking;
        }
        else if (_state != HeapState.Full && !(now - _requestedAt < interval * gigabytes))
        {
            (_requestedAt, _collectionBefore, _hasNewcomer) = (now, sensor.LastFullCollection, false);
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

    /// <summary>The collection that found the heap full is too old to reject a client by.</summary>
    WasFull,
}
