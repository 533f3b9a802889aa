using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace PresenceTracker.Configuration;

/// <summary>Finds this machine's own address, so that replicas can share all their settings.</summary>
internal static class MachineAddress
{
    private const string Auto = "auto";

    /// <summary>Whether the public host is <c>auto</c>, so that the node must find the address to advertise.</summary>
    public static bool IsAuto(string? publicHost) => string.Equals(publicHost, Auto, StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if there is no address, or several that are equally likely.</returns>
    public static string? Find() => Choose(InterfaceAddresses());

    /// <summary>Returns the addresses at which other machines may reach this one. Empty if they cannot be listed.</summary>
    public static IPAddress[] All() =>
        [.. InterfaceAddresses().Select(candidate => candidate.Address).Where(address => !IsLinkLocal(address))];

    /// <summary>Whether there is at least one address, and all of them are IPv6.</summary>
    public static bool AreIpv6Only(IPAddress[] addresses) => addresses.Length > 0 && addresses.All(IsIpv6);

    public static bool IsIpv6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>Whether the address stands for all interfaces: <c>0.0.0.0</c> or <c>::</c>.</summary>
    public static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>Such an address is valid on one link only. Unconfigured machines and cloud metadata services use them.</summary>
    public static bool IsLinkLocal(IPAddress address) => address.IsIPv6LinkLocal || address.GetAddressBytes() is [169, 254, _, _];

    /// <summary>
    /// Picks the address to advertise. Prefers IPv4, and then an interface with a gateway, which virtual networks usually lack.
    /// </summary>
    public static string? Choose(IEnumerable<(IPAddress Address, bool HasGateway)> addresses)
    {
        var best = addresses
            .Where(candidate => !IsLinkLocal(candidate.Address))
            .GroupBy(candidate => (IsIpv4: !IsIpv6(candidate.Address), candidate.HasGateway), candidate => candidate.Address)
            .MaxBy(group => group.Key);
        return best?.Distinct().ToList() is [var only] ? only.ToString() : null;
    }

    private static List<(IPAddress Address, bool HasGateway)> InterfaceAddresses()
    {
        try
        {
            return
            [
                .. from network in NetworkInterface.GetAllNetworkInterfaces()
                where network is { OperationalStatus: OperationalStatus.Up, NetworkInterfaceType: not NetworkInterfaceType.Loopback }
                let properties = network.GetIPProperties()
                from unicast in properties.UnicastAddresses
                select (unicast.Address, properties.GatewayAddresses.Any(gateway => !gateway.Address.Equals(IPAddress.Any))),
            ];
        }
        catch (NetworkInformationException)
        {
            // Listing the interfaces needs permissions that a service may lack.
            return [];
        }
    }
}
