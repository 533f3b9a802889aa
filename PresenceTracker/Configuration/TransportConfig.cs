using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>The settings behind <see cref="PresenceTrackerOptions.Transport"/>, and those that conflict with it.</summary>
internal static class TransportConfig
{
    /// <summary>The name of the option in errors.</summary>
    public const string Option = nameof(PresenceTrackerOptions.Transport);

    /// <summary>Replaces Akka.Remote's TCP driver, so that the node listens on no port.</summary>
    public static Config Over(Config config, NodeTransport transport)
    {
        var hocon = $"""
            akka.remote.enabled-transports = ["akka.remote.presence"]
            akka.remote.presence.transport-class = "{transport.Driver.FullName}, {transport.Driver.Assembly.GetName().Name}"
            akka.remote.presence.applied-adapters = []
            """;
        return ConfigurationFactory.ParseString(hocon).WithFallback(config);
    }

    /// <param name="userConfig">The user's configuration, without defaults.</param>
    public static void Check(Config userConfig, PresenceSettings settings, NodeTransport transport, List<ConfigurationFault> faults)
    {
        var name = transport.Name;
        foreach (var (key, value) in settings.DiscoverySettings().Where(setting => setting.Key != Option))
            faults.Add(key, value, $"no value, because the nodes find each other through {name}");

        var noTls = $"no value, because the nodes connect only to {name}. To encrypt their traffic, enable TLS for that connection";
        if (settings.TlsCertificate is { } certificate)
            faults.Add("presence.tls.certificate", certificate, noTls);
        if (settings.IsAkkaTlsEnabled)
            faults.Add(PresenceConfig.EnableTls, "on", noTls);
        if (ClusterMembership.HasProvider(userConfig))
            faults.Add(ClusterMembership.Provider, "cluster", $"no value, because Akka.Cluster cannot use {name}");
    }
}
