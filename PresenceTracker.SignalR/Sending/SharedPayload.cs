namespace PresenceTracker.SignalR.Sending;

/// <summary>A payload that many connections can wait for. It counts against a <see cref="BytePool"/> once. Thread-safe.</summary>
internal abstract class SharedPayload(long bytes)
{
    /// <summary>From this size on, a payload is larger than the buffers that every connection has anyway.</summary>
    public const int LargeBytes = 64 * 1024;

    // The objects around a message's payload, so that a queue of tiny messages is bounded too.
    protected const int MessageOverheadBytes = 256;

    private int _holders;

    /// <summary>An estimate of the memory that the payload keeps alive.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>The size that counts against the limit of each connection that waits for it.</summary>
    public virtual long QueuedBytes => Bytes;

    /// <summary>Whether it was encoded for one connection only. Set it before the payload is sent.</summary>
    public bool IsUnshared { get; set; }

    public bool IsLarge => Bytes > LargeBytes;

    /// <summary>The size that counts against the pool.</summary>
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
