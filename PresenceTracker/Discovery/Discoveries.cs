using PresenceTracker.Configuration;

namespace PresenceTracker.Discovery;

/// <summary>Creates the discovery methods that a node's settings enable.</summary>
internal static class Discoveries
{
    /// <param name="self">The address that the node advertises.</param>
    /// <exception cref="PresenceConfigurationException">Akka.Discovery is enabled, but its method cannot be loaded.</exception>
    public static IEnumerable<IDiscovery> From(PresenceSettings settings, string self, ActorSystem system)
    {
        var context = new DiscoveryContext(self, WireLimits.NodesMax, ClockSetup.SystemClockOf(system));
        foreach (var name in settings.DiscoveryDns.Distinct(StringComparer.Ordinal))
        {
            yield return SrvName.IsValid(name) ? new SrvDiscovery(name, nameServers: [], context) : new DnsDiscovery(name, context);
        }

        if (settings.DiscoveryFile is { } file)
        {
            yield return new FileDiscovery(file, context.CountMax);
        }

        if (settings.DiscoveryMulticast)
        {
            var (group, bindHost) = (settings.DiscoveryMulticastGroup, system.Settings.Config.GetString(PresenceConfig.BindHost, ""));
            yield return new MulticastDiscovery(group, bindHost, settings.ClusterName, settings.Token, context)
            {
                AllowsNodesWithoutToken = settings.AllowNodesWithoutToken,
            };
        }

        if (settings.DiscoveryServiceName.Length > 0)
        {
            yield return new AkkaDiscovery(MethodOf(system), settings, context);
        }

        if (settings.DiscoveryCallback is { } callback)
        {
            yield return new CallbackDiscovery(callback, context);
        }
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
            var cause = unusable.GetBaseException().Message;
            var allowed = $"a working Akka.Discovery method, because presence.discovery.akka.service-name is set ({cause})";
            throw new PresenceConfigurationException(method, system.Settings.Config.GetString(method, ""), allowed);
        }
    }
}
