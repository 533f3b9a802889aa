namespace PresenceTracker.Discovery;

/// <summary>What <see cref="DiscoveryActor"/> polls, and how often.</summary>
/// <param name="Self">The address that this node advertises.</param>
internal sealed record DiscoveryOptions(ImmutableArray<IDiscovery> Discoveries, TimeSpan Interval, string Self, int AddressesMax)
{
    /// <summary>Whether a lookup that has failed in part, and has found no other node, counts as failed.</summary>
    public bool WaitsForPeers { get; init; }
}
