using System.Net;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host;

/// <summary>
/// Makes <c>0.0.0.0</c> in a URL mean all addresses if the machine has no IPv4 or the node advertises an IPv6 address, so that the
/// container image works in an IPv6 pod.
/// </summary>
internal static class AnyAddressUrls
{
    private const string Ipv4Any = "://0.0.0.0";

    /// <param name="publicHost">The address that the node advertises, if it was set.</param>
    public static string WidenToIpv6(string urls, string? publicHost) =>
        urls.Contains(Ipv4Any, StringComparison.Ordinal) && (IsIpv6(publicHost) || MachineAddress.AreIpv6Only(MachineAddress.All()))
            ? urls.Replace(Ipv4Any, "://[::]", StringComparison.Ordinal)
            : urls;

    private static bool IsIpv6(string? host) => IPAddress.TryParse(host, out var address) && MachineAddress.AreIpv6Only([address]);
}
