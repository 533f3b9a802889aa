using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>The complete configuration of a node, validated before it opens a port.</summary>
/// <param name="Config">The configuration of the actor system.</param>
/// <param name="Tls">Null if <c>presence.tls</c> is not set.</param>
/// <param name="HasConfiguredPort">Whether any source sets the port, even to its default.</param>
internal sealed record NodeConfiguration(Config Config, PresenceSettings Settings, NodeTls? Tls, bool HasConfiguredPort)
{
    /// <inheritdoc cref="MembershipOptions.DefaultPort"/>
    public DefaultPortOptions? DefaultPort { get; init; }

    public NodeConfiguration OnFreePort() =>
        this with
        {
            Config = new ConfigBuilder().Set(PresenceConfig.BindPort, "0").Set(PresenceConfig.PublicPort, "0").Build().WithFallback(Config),
        };
}
