using System.Security.Cryptography;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using PresenceTracker.Actors;
using PresenceTracker.AkkaCluster;
using PresenceTracker.Clients;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;
using PresenceTracker.Gateway;
using PresenceTracker.Hosting;
using PresenceTracker.Load;
using PresenceTracker.Moderation;
using PresenceTracker.Security;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker;

/// <summary>Runs the tracker as an extension of your own actor system, configured by the <c>presence</c> section of its HOCON.</summary>
/// <remarks>
/// <para>The extension registers its serializer and changes nothing else in the system. The registration makes Akka.NET recreate all
/// serializers, which drops any added with <c>system.Serialization.AddSerializer</c>. Declare your serializers in HOCON, or with
/// <c>WithCustomSerializer</c> from Akka.Hosting.</para>
/// <para>Akka.Remote settings that differ from the recommended values are logged once, with their effects.</para>
/// </remarks>
public sealed class PresenceTrackerExtension : IExtension
{
    // The exit code with which Akka.Remote shuts down the system after a failed outbound TLS handshake. The reason's type is internal.
    private const int TlsHandshakeFailed = 79;

    private PresenceTrackerExtension(Tracker tracker, IActorRef gateway) => (Tracker, Gateway) = (tracker, gateway);

    /// <summary>The tracker of this actor system.</summary>
    public Tracker Tracker { get; }

    /// <summary>
    /// The actor through which other actors use the tracker by sending messages instead of calling methods. Send it a
    /// <see cref="TrackerMessage"/>.
    /// </summary>
    public IActorRef Gateway { get; }

    /// <summary>Returns the extension of an actor system. The first call starts the tracker.</summary>
    /// <exception cref="PresenceConfigurationException">One or more settings are invalid. The exception lists all of them.</exception>
    public static PresenceTrackerExtension For(ActorSystem system) =>
        system.WithExtension<PresenceTrackerExtension, PresenceTrackerExtensionProvider>();

    internal static PresenceTrackerExtension Start(ExtendedActorSystem system)
    {
        ApplicationNode.CheckMayStartTracker(system);

        // Null in an actor system that the application created. SeparateTrackers then warns if the .NET host runs an unconnected tracker.
        var nodeSetup = system.Settings.Setup.Get<PresenceNode.SystemSetup>() is { HasValue: true } setup ? setup.Value : null;
        var settings = ReadSettings(system, nodeSetup?.Settings);
        system.Settings.InjectTopLevelFallback(PresenceConfig.Reference);
        if (HasRemoting(system))
        {
            LogSettings(system, settings);
        }

        var runtime = CreateRuntime(system, settings, nodeSetup);

        // Load the last-seen times before reporting ready, because a rolling upgrade may then stop the last node that has them.
        runtime.Lifecycle.DelayReady(runtime.LastSeen.Loaded.Task);
        runtime.Lifecycle.DelayReady(runtime.Bans.Enforced.Task);
        if (runtime.Store is not null)
            runtime.Lifecycle.DelayReady(runtime.Store.Startup.WaitForTimesAsync());

        var supervisor = StartActors(system, runtime);
        var tracker = new Tracker(runtime, supervisor);
        if (nodeSetup is null)
            SeparateTrackers.Add(system, tracker, isHosted: false);

        StartLoops(system, runtime, tracker);
        if (settings.ClusterGateway)
        {
            system.ActorOf(Props.Create(() => new ClientGatewayActor(tracker)).WithDeploy(Deploy.Local), ClientGatewayActor.Name);
        }

        if (settings.ClusterDiffs)
        {
            system.SystemActorOf(Props.Create(() => new NewsPublisher(tracker)), NewsPublisher.Name);
        }

        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "presence-leave", LeaveAsync);
        var gateway = system.SystemActorOf(Props.Create(() => new GatewayActor(tracker)), GatewayActor.Name);
        return new PresenceTrackerExtension(tracker, gateway);

        async Task<Akka.Done> LeaveAsync()
        {
            // Report a shutdown caused by TLS as a failure. On a signal that the .NET host also handles, its server closes first.
            if (CoordinatedShutdown.Get(system).ShutdownReason is { ExitCode: TlsHandshakeFailed } reason)
                supervisor.Tell(new PresenceSupervisor.Failing($"{reason}"), ActorRefs.NoSender);
            var leaving = ProcessEnd.IsHostHandlingSignal(system) ? tracker.LeaveWithHostAsync(runtime.SystemClock) : tracker.LeaveAsync();
            await leaving.ConfigureAwait(false);
            return Akka.Done.Instance;
        }
    }

    internal static UnmarkedFields UnmarkedFieldsOf(ActorSystem system) =>
        new(PresenceJsonSetup.Of(system)?.Options ?? ApplicationJson.Options, write =>
            write(Logging.GetLogger(system, typeof(Tracker)).AsLogger())
        );

    private static NodeRuntime CreateRuntime(ExtendedActorSystem system, PresenceSettings settings, PresenceNode.SystemSetup? nodeSetup)
    {
        LocalSerializer.Register(system);
        var serializer = PresenceSerializer.Of(system);
        var clock = ClockSetup.SystemClockOf(system);
        var self = new NodeId(AddressOf(system), NewIncarnation(system, settings, clock));
        var link = nodeSetup?.Link;
        var runtime = new NodeRuntime(settings, self, clock, new SchedulerClock(system), TrackerStoreSetup.StoreOf(system))
        {
            Ports = new PeerPorts(clock, HandshakeTrial.For(system)) { Resolver = PeerResolver.For(system.Settings.Config), Link = link },
            Json = PresenceJsonSetup.Of(system),
            UnmarkedFields = UnmarkedFieldsOf(system),

            // A real stall must not extend the deadlines of a test's clock.
            Load =
                system.Scheduler is TimeProviderScheduler scheduler && !scheduler.Follows(clock)
                    ? ProcessLoad.Unsampled(clock)
                    : ProcessLoad.Shared,
            LeaseOptions = nodeSetup?.LeaseOptions ?? new(),
            RandomSeed = RandomUInt64(),
        };
        runtime.Ports.DialFailed = error => runtime.Background.ReportFailure("port-probe", error);
        runtime.Gauges.Observe(serializer);
        link?.Observe(runtime.Metrics.Meter, PresenceMetrics.Tag("node", self.Address));
        return runtime;
    }

    private static IActorRef StartActors(ExtendedActorSystem system, NodeRuntime runtime)
    {
        var discoveries = runtime.Ports.Link is { } link
            ? [new LinkDiscovery(link)]
            : Discoveries.From(runtime.Settings, runtime.StartedAs.Address, system).ToImmutableArray();
        var props = Props.Create(() => new PresenceSupervisor(runtime, discoveries)).WithDispatcher(PresenceConfig.Dispatcher);
        var supervisor = system.SystemActorOf(props, ActorPaths.RootName);
        // Report the nodes that Akka.Remote has blocked (quarantined), unless the system runs only the tracker and has no system messages.
        if (HasRemoting(system) && !PresenceConfig.RefusesSystemMessages(system.Settings.Config))
        {
            var quarantines = Props.Create(() => new QuarantineActor(runtime.Directory, runtime.Ports, runtime.Quarantines));
            system.SystemActorOf(quarantines, $"{ActorPaths.RootName}-{QuarantineActor.Name}");
        }

        return supervisor;
    }

    // The loops run on the thread pool, because the first caller may be an actor that stops later.
    private static void StartLoops(ActorSystem system, NodeRuntime runtime, Tracker tracker)
    {
        runtime.Background.StartLoop("ban-listing", new BanLeaseFeed(tracker, runtime).RunAsync);
        var enforcer = new BanEnforcer(tracker, runtime, Logging.GetLogger(system, typeof(BanEnforcer)).AsLogger());
        runtime.Background.StartLoop("ban-enforcement", enforcer.RunAsync);
        if (runtime.Store is { } store)
        {
            runtime.StoreHealth.Log = Logging.GetLogger(system, store.GetType()).AsLogger();
            tracker.Leaving += store.StopAsync;
            runtime.Background.Observe("store", Task.Run(() => store.RunAsync(new StoreOwner(tracker, runtime))));
        }
    }

    // Settings.HasCluster recognizes only one spelling of the provider's type name. A design-time tracker joins no cluster.
    private static bool HasCluster(ExtendedActorSystem system) => system.Provider is IClusterActorRefProvider && !DesignTime.IsActive;

    private static bool HasRemoting(ExtendedActorSystem system) => system.Provider.DefaultAddress.Port is not null;

    /// <param name="inCode">Provides the settings that HOCON cannot express.</param>
    private static PresenceSettings ReadSettings(ExtendedActorSystem system, PresenceSettings? inCode)
    {
        List<ConfigurationFault> faults = [];
        var config = DesignTime.IsActive ? InMemoryConfig.Over(system.Settings.Config) : system.Settings.Config;
        var settings = PresenceSettings.Read(config, faults, system.Name, HasCluster(system), inCode?.DiscoveryCallback, inCode?.Transport);
        if (!HasRemoting(system))
        {
            foreach (var (key, value) in settings.DiscoverySettings())
                faults.Add(key, value, "no value, unless akka.actor.provider is remote or cluster");
        }
        else if (system.Provider.DefaultAddress.Host is { } host)
        {
            if (!NodeAddress.CanBeDialled(host))
                faults.Add(PresenceConfig.PublicHost, host, NodeAddress.HostForm);
            Contradictions.CheckAdvertisedHost(host, settings, faults);
        }

        // Fail instead of silently running without the configured TLS.
        var hasTls = settings.IsAkkaTlsEnabled && system.Settings.Setup.Get<DotNettySslSetup>().HasValue;
        if (settings.TlsCertificate is { } certificate && !hasTls)
        {
            const string allowed =
                $"no value, unless the actor system was created with {nameof(PresenceConfig)}.{nameof(PresenceConfig.TlsFor)}";
            faults.Add("presence.tls.certificate", certificate, allowed);
        }

        return faults.Count == 0 ? settings : throw new PresenceConfigurationException([.. faults]);
    }

    private static void LogSettings(ExtendedActorSystem system, PresenceSettings settings)
    {
        var log = Logging.GetLogger(system, typeof(PresenceTrackerExtension)).AsLogger();
        if (HasCluster(system) && !settings.IsInAkkaCluster && settings.DiscoverySettings().IsEmpty)
        {
            log.NoPeersConfigured();
        }

        // Only a warning, because a client that can reach all members may still work.
        if (
            settings is { ClusterGateway: true, ClusterRole.Length: > 0 }
            && system.Settings.Config.GetString(PresenceConfig.ReceptionistRole, "") != settings.ClusterRole
        )
        {
            log.ReceptionistRoleMissing(PresenceConfig.ReceptionistLine(settings.ClusterRole));
        }

        if (settings.MessagePort != 0)
        {
            log.MessagePortIgnored(settings.MessagePort);
        }

        // These settings accept any text, so the quotes pass validation. Nodes with and without them would reject each other.
        foreach (var key in (string[])["presence.cluster-name", "presence.token", "presence.previous-token"])
        {
            if (system.Settings.Config.GetString(key, "") is ['\'', .., '\''])
            {
                log.SingleQuotesInSetting(key);
            }
        }

        if (PresenceConfig.DifferencesFrom(system.Settings.Config) is { IsEmpty: false } differences)
        {
            log.AkkaSettingsDiffer(string.Join("; ", differences));
        }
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
