namespace PresenceTracker.Benchmarks.Results;

/// <summary>The result of an alternative, such as Redis, for the same workload in the same run.</summary>
internal sealed record PeerValue(string Name, double Value);
