using System.Net;
using DnsClient;
using PresenceTracker.Configuration;

namespace PresenceTracker.Discovery;

/// <summary>Creates the discovery methods that a node's settings enable.</summary>
internal static class Discoveries
{
    /// <param name="self">The address that the node advertises.</param>
    /// <param name="system">The actor system that provides Akka.Discovery.</param>
    /// <param name="bindHost">The host that the node listens on.</param>
    /// <exception cref="PresenceConfigurationException">Akka.Discovery is enabled, but its method cannot be loaded.</exception>
    public static ImmutableArray<IDiscovery> From(PresenceSettings settings, string self, ActorSystem system, string bindHost)
    {
        var clock = ClockSetup.SystemClockOf(system);
        var all = ImmutableArray.CreateBuilder<IDiscovery>();
        all.AddRange(
            settings
                .DiscoveryDns.Distinct(StringComparer.Ordinal)
                .Select<string, IDiscovery>(name =>
                    SrvName.IsValid(name)
                        ? new SrvDiscovery(
                            name,
                            self,
                            WireLimits.NodesMax,
                            new LookupClient(new LookupClientOptions { UseCache = false }),
                            ResolveAsync
                        )
                        : new DnsDiscovery(name, self, WireLimits.NodesMax, ResolveAsync)
                )
        );
        if (settings.DiscoveryFile is { } file)
        {
            all.Add(new FileDiscovery(file, WireLimits.NodesMax));
        }

        if (settings.DiscoveryMulticast)
        {
            all.Add(
                new MulticastDiscovery(
                    settings.DiscoveryMulticastGroup,
                    bindHost,
                    settings.ClusterName,
                    self,
                    settings.Token,
                    WireLimits.NodesMax,
                    clock
                )
            );
        }

        if (settings.DiscoveryServiceName.Length > 0)
        {
            all.Add(new AkkaDiscovery(MethodOf(system), settings, self, WireLimits.NodesMax, ResolveAsync, clock));
        }

        if (settings.DiscoveryCallback is { } callback)
        {
            all.Add(new CallbackDiscovery(callback, self, WireLimits.NodesMax, clock));
        }

        return all.DrainToImmutable();
    }

    private static Akka.Discovery.ServiceDiscovery MethodOf(ActorSystem system)
    {
        const string method = "akka.discovery.method";
        try
        {
            return Akka.Discovery.Discovery.Get(system).Default;
        }
        // A misconfigured plugin can throw any type of exception.
        catch (Exception unusable)
        {
            var text = system.Settings.Config.GetString(method, "");
            throw new PresenceConfigurationException([
                new ConfigurationFault(
                    method,
                    text,
                    "a working Akka.Discovery method, because presence.discovery.akka.service-name is set "
                        + $"({unusable.GetBaseException().Message})"
                ),
            ]);
        }
    }

    private static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) =>
        Dns.GetHostAddressesAsync(host, cancellation);
}
