using Akka.Cluster;

namespace PresenceTracker.Hosting;

/// <summary>Reports how an actor system can reach other nodes.</summary>
internal static class ActorSystemFeatures
{
    // Settings.HasCluster recognizes only one spelling of the provider's type name. A design-time tracker joins no cluster.
    public static bool HasCluster(this ExtendedActorSystem system) => system.Provider is IClusterActorRefProvider && !DesignTime.IsActive;

    public static bool HasRemoting(this ExtendedActorSystem system) => system.Provider.DefaultAddress.Port is not null;
}
