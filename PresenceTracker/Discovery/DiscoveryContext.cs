using System.Net;

namespace PresenceTracker.Discovery;

/// <summary>What the discovery methods of one node share.</summary>
/// <param name="Self">The address that this node advertises.</param>
/// <param name="CountMax">The maximum number of addresses that one method returns.</param>
internal sealed record DiscoveryContext(string Self, int CountMax, TimeProvider Clock)
{
    public Func<string, CancellationToken, Task<IPAddress[]>> ResolveAsync { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>Null if this node advertises a host name. Discovery assumes that all nodes advertise the same form.</summary>
    public IPAddress? OwnIp => IPAddress.TryParse(NodeAddress.HostOf(Self), out var address) ? address : null;
}
