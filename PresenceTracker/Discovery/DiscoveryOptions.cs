namespace PresenceTracker.Discovery;

/// <summary>What <see cref="DiscoveryActor"/> polls, and how often.</summary>
/// <param name="Self">The address that this node advertises.</param>
/// <param name="AddressesMax">The maximum number of addresses to report.</param>
internal sealed record DiscoveryOptions(ImmutableArray<IDiscovery> Discoveries, TimeSpan Interval, string Self, int AddressesMax);
