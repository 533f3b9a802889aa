namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// A payload that can wait in the send queues of many connections. Two limits bound that memory: each connection's queue counts
/// <see cref="QueuedBytes"/>, and the node's <see cref="BytePool"/> counts <see cref="PooledBytes"/> once for all of them. Thread-safe.
/// </summary>
internal abstract class SharedPayload(long bytes)
{
    /// <summary>A larger payload exceeds the buffers that every connection has anyway, so writing it may need reserved memory.</summary>
    public const int LargeBytes = 64 * 1024;

    // The objects around a message's payload, so that a queue of tiny messages is bounded too.
    protected const int MessageOverheadBytes = 256;

    private int _holders;

    /// <summary>An estimate of the memory that the payload keeps alive.</summary>
    public long Bytes { get; } = bytes;

    public virtual long QueuedBytes => Bytes;

    /// <summary>Set before sending if it was encoded for one connection. The queue then does not exempt it for being shared.</summary>
    public bool IsUnshared { get; set; }

    public bool IsLarge => Bytes > LargeBytes;

    protected virtual long PooledBytes => Bytes;

    /// <summary>Adds a reference. The payload counts against the pool from the first reference until the last is released.</summary>
    public void Hold(BytePool pool)
    {
        if (Interlocked.Increment(ref _holders) == 1)
            pool.Add(PooledBytes);
    }

    public void Release(BytePool pool)
    {
        if (Interlocked.Decrement(ref _holders) == 0)
            pool.Add(-PooledBytes);
    }
}

/// <summary>Counts bytes against a limit. Its users decide what happens at the limit. Thread-safe.</summary>
internal sealed class BytePool(long max)
{
    private long _bytes;

    public long Max => max;

    public long Bytes => Interlocked.Read(ref _bytes);

    public bool IsFull => Bytes > max;

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);
}
