namespace PresenceTracker.Discovery;

/// <summary>What <see cref="DiscoveryActor"/> polls, and how often.</summary>
/// <param name="Self">The address that this node advertises.</param>
internal sealed record DiscoveryOptions(ImmutableArray<IDiscovery> Discoveries, TimeSpan Interval, string Self, int AddressesMax);
