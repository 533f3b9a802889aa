namespace PresenceTracker.Benchmarks.Processes;

internal static class Heap
{
    /// <summary>Returns the size of the live heap after a full garbage collection.</summary>
    public static long Bytes()
    {
        GC.Collect(2, GCCollectionMode.Forced, blocking: true, compacting: true);
        GC.WaitForPendingFinalizers();
        return GC.GetTotalMemory(forceFullCollection: true);
    }
}
