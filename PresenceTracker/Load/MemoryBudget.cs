namespace PresenceTracker.Load;

/// <summary>Fits the default sizes of queues and caches to a small heap.</summary>
internal static class MemoryBudget
{
    // The heap that the full sizes are meant for: that of a container with 2 GiB.
    private const double FullHeapBytes = 1536 * 1024 * 1024;

    // Below this share, a queue would no longer hold a few messages of 1 MiB.
    private const double ShareMin = 1.0 / 12;

    private static readonly double Share = Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / FullHeapBytes, ShareMin, 1);

    public static int Fit(int bytes) => (int)(bytes * Share);
}
