using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using static PresenceTracker.Configuration.MachineAddress;

namespace PresenceTracker.Configuration;

/// <summary>
/// Adapts a node's transport to the address that it advertises. Akka.Remote resolves names in one address family only, IPv4 by default, and
/// <c>0.0.0.0</c> accepts no IPv6 connection. So a node that is reached over IPv6 needs other settings for both.
/// </summary>
/// <param name="resolve">Returns the addresses of a name, or none if it does not resolve.</param>
/// <param name="machine">Returns <see cref="MachineAddress.All"/>.</param>
internal sealed class ListenAddress(Func<string, IPAddress[]> resolve, Func<IPAddress[]> machine)
{
    // A name often does not resolve until its node has started, so the start does not wait long for it.
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(2);

    public static ListenAddress OfThisMachine { get; } = new(Resolve, MachineAddress.All);

    /// <summary>Returns the configuration with which the node can be reached, and can reach nodes that are configured like it.</summary>
    /// <param name="config">From <see cref="PresenceConfig.ForNewSystem"/>.</param>
    /// <param name="hasPublicPort">Whether the public port was set, which means that something forwards connections to the node.</param>
    /// <exception cref="PresenceConfigurationException">The bind address cannot serve the advertised address.</exception>
    public Config Fit(Config config, bool hasPublicPort)
    {
        var (bindHost, publicHost) = (config.GetString(PresenceConfig.BindHost), config.GetString(PresenceConfig.PublicHost));
        var isName = !IPAddress.TryParse(publicHost, out _);
        var advertised = AddressesOf(publicHost);
        var bound = bindHost == publicHost ? advertised : AddressesOf(bindHost);

        // Many machines resolve their own name to a loopback address, while other machines get the real one.
        if (isName && !bound.Any(address => IsIpv6(address) || IPAddress.IsLoopback(address)))
        {
            advertised = [.. advertised.Where(address => !IPAddress.IsLoopback(address))];
        }

        var publicPort = config.GetInt(PresenceConfig.PublicPort);
        var isForwarded = hasPublicPort || (publicPort != 0 && publicPort != config.GetInt(PresenceConfig.BindPort));
        if (!isForwarded && !CanServe(bound, advertised, isName))
        {
            var expected =
                $"0.0.0.0 or an address of {publicHost}, which other nodes connect to "
                + "(if a proxy forwards their connections, set the public port too)";
            throw new PresenceConfigurationException(PresenceConfig.BindHost, bindHost, expected);
        }

        // Akka.Remote's defaults suit a node that is advertised only over IPv4. The rest of this method handles IPv6.
        if (advertised.Length > 0 && !advertised.Any(IsIpv6))
            return config;

        var hasIpv6Only = AreIpv6Only(machine());
        var isBoundToIpv6 = AreIpv6Only(bound) && !bound.Any(IsAny);
        var isReachedByIpv6 = AreIpv6Only(advertised) || isBoundToIpv6 || (hasIpv6Only && !bound.Any(IPAddress.IsLoopback));
        if (!isReachedByIpv6)
            return config;

        // A socket on :: accepts IPv4 connections too.
        if (bound is [var any] && any.Equals(IPAddress.Any))
        {
            config = new ConfigBuilder().Set(PresenceConfig.BindHost, "::").Build().WithFallback(config);
        }

        // Resolve names to IPv6 only if necessary: a node that advertises an IPv6 address can have peers whose names are IPv4 only.
        return isName || hasIpv6Only ? config.WithFallback(new ConfigBuilder().Set(PresenceConfig.DnsUseIpv6, "on").Build()) : config;
    }

    private static IPAddress[] Resolve(string name)
    {
        try
        {
            var lookUp = Dns.GetHostAddressesAsync(name);
#pragma warning disable RS0030 // Runs before the node and its clock exist.
            return lookUp.Wait(ResolveTimeout) ? lookUp.Result : [];
#pragma warning restore RS0030
        }
        catch (Exception unresolved) when (unresolved.GetBaseException() is SocketException or ArgumentException)
        {
            return [];
        }
    }

    private IPAddress[] AddressesOf(string host) =>
        IPAddress.TryParse(host, out var address) ? [address] : [.. resolve(host).Where(found => !IsLinkLocal(found))];

    // Returns false only if the node is certainly unreachable. NAT may translate another machine's address to the bind address.
    private bool CanServe(IPAddress[] bound, IPAddress[] advertised, bool isName)
    {
        if (bound.Length == 0 || advertised.Length == 0 || bound.Any(IsAny) || bound.Intersect(advertised).Any())
            return true;

        // A loopback address cannot reach a socket on another interface, but a name may resolve differently on other machines.
        var isLoopback = advertised.All(IPAddress.IsLoopback);
        if (isLoopback && !bound.Any(IPAddress.IsLoopback))
            return isName;

        var hasSameFamily = bound.Select(IsIpv6).Intersect(advertised.Select(IsIpv6)).Any();

        // Other machines may resolve a name to another interface than this machine does.
        var mayResolveToBound = isName && !bound.All(IPAddress.IsLoopback);
        return hasSameFamily && (isLoopback || mayResolveToBound || !advertised.Intersect(machine()).Any());
    }
}
