using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using PresenceTracker.Configuration;

namespace PresenceTracker.Transport;

/// <summary>
/// Resolves a host as Akka.Remote does: to the first address of one family. A connection to any other address of the name says nothing
/// about whether Akka.Remote can connect, because a firewall may treat that address differently.
/// </summary>
internal sealed class PeerResolver(AddressFamily family, Func<string, CancellationToken, Task<IPAddress[]>> resolve)
{
    public static PeerResolver Ipv4 { get; } = new(AddressFamily.InterNetwork, Dns.GetHostAddressesAsync);

    public AddressFamily Family => family;

    public static PeerResolver For(Config config) =>
        config.GetBoolean(PresenceConfig.DnsUseIpv6) ? new(AddressFamily.InterNetworkV6, Dns.GetHostAddressesAsync) : Ipv4;

    /// <exception cref="SocketException">The name does not resolve to an address of the family.</exception>
    public async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var address))
            return address;

        var all = await resolve(host, cancellationToken).ConfigureAwait(false);
        return all.Where(found => found.AddressFamily == family).OrderBy(MachineAddress.IsLinkLocal).FirstOrDefault()
            ?? throw new SocketException((int)SocketError.AddressFamilyNotSupported);
    }
}
