using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Discovery;

/// <summary>
/// Discovers nodes from the addresses of a DNS name, such as a Kubernetes headless service. The name is resolved again on every poll, using
/// the operating system's resolver.
/// </summary>
/// <param name="nameAndPort">As <c>name:port</c>; every node listens on that port.</param>
internal sealed class DnsDiscovery(string nameAndPort, DiscoveryContext context) : IDiscovery
{
    private readonly string _name = NodeAddress.HostOf(nameAndPort);
    private readonly int _port = int.Parse(nameAndPort.AsSpan(nameAndPort.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);

    // A node responds only at the one address that it advertises. If a name has both IPv4 and IPv6 addresses, assume that the other
    // nodes advertise the same family as this one.
    private readonly AddressFamily? _family = context.OwnIp?.AddressFamily;

    public string Name { get; } = $"the name {nameAndPort}";

    public DiscoverySource Source => DiscoverySource.Dns;

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        IPAddress[] resolved;
        try
        {
            resolved = await context.ResolveAsync(_name, cancellation).ConfigureAwait(false);
        }
        catch (Exception unresolved) when (unresolved is SocketException or ArgumentException)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"it does not resolve: {unresolved.Message}");
        }

        var addresses = resolved
            .Where(address => _family is null || address.AddressFamily == _family)
            .Select(address => $"{new IPEndPoint(address, _port)}")
            .Where(address => NodeAddress.IsValid(address))
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .ToImmutableArray();
        var overLimit = DiscoveryFault.IfOverLimit(context.CountMax, addresses.Length, "addresses");
        return addresses.IsEmpty
            ? DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "it resolves to no address of the IP family that this node advertises")
            : new DiscoveryResult([.. addresses.Take(context.CountMax)], overLimit);
    }
}
