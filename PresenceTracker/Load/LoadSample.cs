namespace PresenceTracker.Load;

/// <summary>The load of the process at one moment.</summary>
/// <param name="Delay">How long received data waits for the thread pool, or for the end of a pause.</param>
/// <param name="SilenceAllowance">The time to add to a timeout for another node, whose messages may be waiting too.</param>
/// <param name="SheddingInterval">How often to publish a frequently changing meta. Zero unless many updates overload the process.</param>
/// <param name="IsSlow">Whether the process has been short of CPU or threads for long enough that an operator should know.</param>
internal sealed record LoadSample(TimeSpan Delay, TimeSpan SilenceAllowance, TimeSpan SheddingInterval, bool IsSlow, HeapState Heap)
{
    public static LoadSample Idle { get; } = new(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero, IsSlow: false, HeapState.HasRoom);

    /// <summary>Whether this process or a peer has stalled in the last 30 seconds, so that either may pause at any moment.</summary>
    public bool ExpectsPauses { get; init; }

    public bool IsFull => Heap is HeapState.Full or HeapState.WasFull;

    public bool NeedsCollection => Heap is HeapState.Checking or HeapState.WasFull;

    public bool IsOverloaded => IsSlow || IsFull;
}
