using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Decides whether membership comes from Akka.Cluster, and reports the settings that conflict with that decision.</summary>
internal static class ClusterMembership
{
    internal const string SeedNodes = "akka.cluster.seed-nodes";
    internal const string Provider = "akka.actor.provider";

    private const string Roles = "akka.cluster.roles";

    /// <summary>Whether the configuration selects the cluster provider. Use it for an actor system that is not running yet.</summary>
    public static bool HasProvider(Config? config) =>
        config?.GetString(Provider, "") is { } provider
        && (provider == "cluster" || provider.StartsWith("Akka.Cluster.ClusterActorRefProvider", StringComparison.Ordinal));

    /// <param name="system">The name of the actor system; null if it is not known yet.</param>
    /// <param name="hasProvider">
    /// Whether the system uses the cluster provider. Akka.Hosting sets the provider without changing the HOCON.
    /// </param>
    public static bool UsesAkkaCluster(
        Config config,
        PresenceSettings settings,
        string? system,
        bool hasProvider,
        List<ConfigurationFault> faults
    )
    {
        // With a provider set by Akka.Hosting, seeds or discovery settings alone select the tracker's own membership.
        var hasOwnDiscovery = settings.MembershipKind == "auto" && !HasProvider(config) && settings.DiscoverySettings().Any();
        var isInCluster = hasProvider && settings.MembershipKind != "own" && !hasOwnDiscovery;
        if (!hasProvider && settings.MembershipKind == "akka-cluster")
        {
            faults.Add("presence.membership.kind", settings.MembershipKind, $"auto or own, unless {Provider} is cluster");
        }

        var allowed = isInCluster
            ? $"no value, because {Provider} is cluster: Akka.Cluster provides the peers, unless presence.membership.kind is own"
            : $"no value, unless {Provider} is cluster and presence.membership.kind is not own";
        foreach (var (key, value) in isInCluster ? settings.DiscoverySettings() : settings.AkkaClusterSettings())
        {
            faults.Add(key, value, allowed);
        }

        if (isInCluster)
        {
            CheckSeedNodes(config, settings, system, faults);
            if (settings.ClusterRole is { Length: > 0 } role && !config.GetStringList(Roles, []).Contains(role))
            {
                faults.Add("presence.cluster.role", role, $"no value, or one of {Roles} of this node");
            }
        }

        return isInCluster;
    }

    // A seed node with the wrong system name or protocol would never respond, and each node would form its own cluster.
    private static void CheckSeedNodes(Config config, PresenceSettings settings, string? system, List<ConfigurationFault> faults)
    {
        var hasTls = settings.TlsCertificate is not null || settings.IsAkkaTlsEnabled;
        var allowed =
            $"{(hasTls ? "akka.ssl.tcp" : "akka.tcp")}://{system ?? "SYSTEM"}@HOST:PORT{(hasTls ? ", because the nodes speak TLS" : "")}";
        foreach (var seed in config.GetStringList(SeedNodes, []).Where(seed => !CanAnswer(seed)))
            faults.Add(SeedNodes, seed, allowed);

        bool CanAnswer(string seed) =>
            ActorPath.TryParseAddress(seed, out var address)
            && string.Equals($"{address}", seed.TrimEnd('/'), StringComparison.OrdinalIgnoreCase)
            && NodeAddress.IsValid($"{address.Host}:{address.Port}")
            && address.System == (system ?? address.System)
            && !(hasTls && address.Protocol == "akka.tcp");
    }
}
