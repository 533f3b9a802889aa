namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Whether a server has had time to finish its JIT compilation before a peak.</summary>
internal enum Warmup
{
    Cold,
    Warm,
}
