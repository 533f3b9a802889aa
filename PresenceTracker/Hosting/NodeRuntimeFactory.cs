using System.Security.Cryptography;
using Akka.Cluster;
using PresenceTracker.Actors;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Load;
using PresenceTracker.Security;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Hosting;

/// <summary>Creates a node's identity and its <see cref="NodeRuntime"/> from the address, clock and setups of an actor system.</summary>
internal static class NodeRuntimeFactory
{
    public static NodeRuntime Create(ExtendedActorSystem system, PresenceSettings settings, PresenceNode.SystemSetup? nodeSetup)
    {
        LocalSerializer.Register(system);
        var serializer = PresenceSerializer.Of(system);
        var clock = ClockSetup.SystemClockOf(system);
        var self = new NodeId(AddressOf(system), NewIncarnation(system, settings, clock));
        var link = nodeSetup?.Link;
        var hasFakeClock = system.Scheduler is TimeProviderScheduler scheduler && !scheduler.Follows(clock);
        var runtime = new NodeRuntime(settings, self, clock, new SchedulerClock(system), TrackerStoreSetup.StoreOf(system))
        {
            Ports = new PeerPorts(clock, HandshakeTrial.For(system)) { Resolver = PeerResolver.For(system.Settings.Config), Link = link },
            Json = PresenceJsonSetup.Of(system),

            // A real stall must not extend the deadlines of a test's clock.
            Load = hasFakeClock ? ProcessLoad.Unsampled(clock) : ProcessLoad.Shared,
            HasFakeClock = hasFakeClock,
            LeaseOptions = (nodeSetup?.LeaseOptions ?? new()) with { RecordsMax = NodeRuntime.RecordsMax },
            DefaultPort = nodeSetup?.DefaultPort,
            RandomSeed = RandomUInt64(),
        };
        runtime.Ports.DialFailed = error => runtime.Background.ReportFailure("port-probe", error);
        runtime.Gauges.Observe(serializer);
        link?.Observe(runtime.Metrics.Meter, PresenceMetrics.Tag("node", self.Address));
        return runtime;
    }

    // A system without remoting has no address that anyone could use; it is a cluster of one.
    private static string AddressOf(ExtendedActorSystem system) =>
        system.Provider.DefaultAddress is { Host: { } host, Port: { } port } ? $"{host}:{port}" : "local:1";

    /// <summary>
    /// Creates the incarnation, which tells this process from others at the same address: a counter and a random process id. The counter
    /// must grow with each restart. It starts at the Unix time, and the handshake raises it if the clock went back. In an Akka.Cluster, the
    /// low 32 bits of the process id are the member's UID, so that cluster events can be matched to an incarnation.
    /// </summary>
    private static Incarnation NewIncarnation(ExtendedActorSystem system, PresenceSettings settings, TimeProvider clock)
    {
        var processId = RandomUInt64();
        if (settings.IsInAkkaCluster)
        {
            processId = (processId & ~(ulong)uint.MaxValue) | (uint)Cluster.Get(system).SelfUniqueAddress.Uid;
        }

        return new Incarnation((ulong)clock.GetUtcNow().ToUnixTimeSeconds(), processId);
    }

    private static ulong RandomUInt64() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
}
