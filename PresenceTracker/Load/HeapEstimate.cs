namespace PresenceTracker.Load;

/// <summary>
/// The heap's size at the last garbage collection, plus the connections that have opened since. Hundreds can open between two collections,
/// which is much of a small heap's reserve. Thread-safe.
/// </summary>
internal sealed class HeapEstimate(IRuntimeSensor sensor)
{
    private readonly Lock _gate = new();
    private long _retained;
    private long _added;

    public long Bytes => Add(0);

    /// <returns>The new estimate, in bytes.</returns>
    public long Add(long bytes)
    {
        lock (_gate)
        {
            // The reported size changes only with a collection.
            if (sensor.RetainedBytes is var retained && retained != _retained)
                (_retained, _added) = (retained, 0);
            _added += bytes;
            return _retained + Math.Max(0, _added);
        }
    }
}
