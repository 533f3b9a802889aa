using PresenceTracker.Configuration;
using PresenceTracker.Discovery;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Topology;

namespace PresenceTracker.Actors;

/// <summary>The options of a node's protocol state machines (its cores), derived from its settings.</summary>
/// <param name="Discoveries">The configured discovery methods, which find nodes in addition to the seeds.</param>
/// <param name="Seed">The seed for the random numbers of the cores.</param>
/// <param name="Dispatcher">The path of the dispatcher that the actors run on.</param>
internal sealed record NodeOptions(
    MembershipOptions Membership,
    GossipOptions Gossip,
    TopologyOptions Topology,
    ImmutableArray<IDiscovery> Discoveries,
    ulong Seed,
    string Dispatcher
)
{
    public static NodeOptions From(PresenceSettings settings, ImmutableArray<IDiscovery> discoveries, ulong seed, string dispatcher) =>
        new(
            new MembershipOptions
            {
                ClusterName = settings.ClusterName,
                ShardCount = settings.ShardCount,
                Seeds = settings.Seeds,
                AwaitsMoreSeeds = !discoveries.IsEmpty || settings.IsInAkkaCluster,
                UsesAkkaCluster = settings.IsInAkkaCluster,
                Token = settings.Token,
                Swim = new SwimOptions
                {
                    ProtocolPeriod = settings.ProtocolPeriod,
                    ProbeTimeout = settings.ProbeTimeout,
                    IndirectProbes = settings.IndirectProbes,
                    SuspicionAlpha = settings.SuspicionAlpha,
                    SuspicionBeta = settings.SuspicionBeta,
                    TransmitMultiplier = settings.TransmitMultiplier,
                    LocalHealthMax = settings.LocalHealthMax,
                },
                RemovedAfter = settings.RemovedAfter,
            },
            new GossipOptions
            {
                ShardCount = settings.ShardCount,
                PushEnabled = settings.PushEnabled,
                RoundInterval = settings.GossipInterval,
                FanOut = settings.GossipFanOut,
            },
            new TopologyOptions { FullMeshLimit = settings.FullMeshLimit },
            discoveries,
            seed,
            dispatcher
        );
}
