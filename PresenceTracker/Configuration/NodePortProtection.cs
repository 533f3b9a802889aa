using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Keeps a node from opening its port to other machines while anything that connects to it could join the cluster.</summary>
internal static class NodePortProtection
{
    private const string TokenKey = "presence.token";
    private const string AkkaTls = "akka.remote.dot-netty.tcp.ssl";

    /// <summary>Checks an actor system that we configure. An application protects the port of any other system.</summary>
    /// <param name="userConfig">The user's configuration, without defaults.</param>
    public static void Check(RemotingAddress address, Config userConfig, PresenceSettings settings, List<ConfigurationFault> faults)
    {
        var host = userConfig.GetString(PresenceConfig.BindHost, address.BindHost);
        if (
            !NodeAddress.IsHost(address.BindHost)
            || Contradictions.IsLoopback(host)
            || userConfig.GetString(ClusterMembership.Provider, "") == "local"
            || settings.AllowNodesWithoutToken
            || HasMutualTls(userConfig, settings)
        )
        {
            return;
        }

        var cause = $"because other machines can reach the node port on {host}";
        if (settings.Token is null && !faults.Exists(fault => fault.Key == TokenKey))
        {
            var allowed =
                $"a secret that all nodes share, {cause}. Set Presence:Token to the output of openssl rand -base64 32, or use TLS "
                + "between nodes. To join a running cluster that has no token, or if only your nodes can reach that port, set "
                + "Presence:AllowNodesWithoutToken to true, or pass --allow-nodes-without-token to the standalone server. Without a .NET "
                + "host, set Token or AllowNodesWithoutToken in PresenceTrackerOptions, or their keys in HOCON";
            faults.Add(TokenKey, "not set", allowed);
        }

        if (settings is { ClusterGateway: true, ClusterGatewayRequiresToken: false })
        {
            var allowed = $"on, {cause}. Set PresenceClientOptions.Token in the clients first";
            faults.Add("presence.cluster.gateway-requires-token", "off", allowed);
        }
    }

    private static bool HasMutualTls(Config config, PresenceSettings settings) =>
        settings.TlsCertificate is not null
        || (
            settings.IsAkkaTlsEnabled
            && PlainText.Flag(config.GetString($"{AkkaTls}.require-mutual-authentication", "on")) == true
            && PlainText.Flag(config.GetString($"{AkkaTls}.suppress-validation", "off")) == false
        );
}
