namespace PresenceTracker.Benchmarks.Stores;

/// <summary>The tracker or an alternative to it. Implementations must be thread-safe.</summary>
internal interface IPresenceStore : IAsyncDisposable
{
    string Name { get; }

    /// <summary>The number of operations is divided by this, so that slow stores finish in a reasonable time.</summary>
    int WorkloadDivisor { get; }

    /// <summary>Completes once the presence is listed here.</summary>
    ValueTask TrackAsync(PresenceKey presence);

    /// <summary>Completes once the presence is no longer listed here.</summary>
    ValueTask UntrackAsync(PresenceKey presence);
}
