using System.Net.Sockets;
using Akka.Actor.Setup;
using Akka.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Hosting;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker;

/// <summary>
/// A cluster node with its own actor system, for programs that do not otherwise use Akka.NET. Dispose it to leave the cluster.
/// </summary>
/// <remarks>
/// The node also leaves on SIGTERM or Ctrl+C. A program without a generic host is terminated if it is still running 5 seconds later. If you
/// need more time, handle these signals yourself and set <c>akka.coordinated-shutdown.run-by-clr-shutdown-hook = off</c> in
/// <see cref="PresenceTrackerOptions.Hocon"/>.
/// </remarks>
public sealed class PresenceNode : IAsyncDisposable, IDisposable
{
    private const string HeapArenasVariable = "io.netty.allocator.numHeapArenas";

    private PresenceNode(ActorSystem system, bool hasOwnSystem) =>
        (System, Tracker, HasOwnSystem) = (system, PresenceTrackerExtension.For(system).Tracker, hasOwnSystem);

    /// <summary>The tracker of this node.</summary>
    public Tracker Tracker { get; }

    internal ActorSystem System { get; }

    /// <summary>Whether this node created the actor system. False if the system belongs to the application.</summary>
    internal bool HasOwnSystem { get; }

    /// <summary>
    /// Starts a node and returns as soon as it is listening. To wait until it has joined and synchronized, await
    /// <see cref="Tracker.Ready"/> or use <see cref="StartAsync"/>.
    /// </summary>
    /// <exception cref="PresenceConfigurationException">One or more options are invalid. The exception lists all of them.</exception>
    /// <exception cref="NodeStartException">The node cannot listen, for example because a configured port is in use.</exception>
    public static PresenceNode Start(PresenceTrackerOptions options) =>
        FreePortFallback.Start(options, options.Read(), options.LoggerFactory, environment: null);

    /// <summary>
    /// Starts a node and waits until it has joined the cluster and synchronized its state. If its seeds do not respond, it keeps waiting:
    /// see <see cref="PresenceTrackerOptions.WaitForPeers"/>. With a store, it also waits until it has the bans from the store or from
    /// another node. With a transport, it waits until it has connected to it.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait and stops the node.</param>
    /// <inheritdoc cref="Start(PresenceTrackerOptions)"/>
    /// <exception cref="TrackerStoppedException">
    /// The cluster rejected this node. The exception's type and message give the reason.
    /// </exception>
    /// <exception cref="InvalidStoreException">The store is damaged, has a newer schema, or belongs to another cluster.</exception>
    public static async Task<PresenceNode> StartAsync(PresenceTrackerOptions options, CancellationToken cancellationToken = default)
    {
        var node = Start(options);
        try
        {
            await node.Tracker.WaitForStoreAsync(cancellationToken).ConfigureAwait(false);
            await node.Tracker.Ready.WaitAsync(cancellationToken).ConfigureAwait(false);
            return node;
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Starts a single-node cluster that opens no sockets and is ready immediately. Use it for tests and single-process programs.
    /// </summary>
    /// <param name="options">
    /// The listen address is ignored. Seeds and discovery settings are rejected, unless
    /// <see cref="PresenceTrackerOptions.InMemory"/> is set.
    /// </param>
    /// <exception cref="PresenceConfigurationException">One or more options are invalid. The exception lists all of them.</exception>
    public static PresenceNode StartInMemory(PresenceTrackerOptions? options = null)
    {
        options = options?.Copy() ?? new PresenceTrackerOptions();
        options.AllowBansWithoutStore = true;
        var configuration = options.Read(opensPort: false);
        var local = new ConfigBuilder().Set(ClusterMembership.Provider, "local").Build().WithFallback(configuration.Config);
        return Start(options, configuration with { Config = local }, options.LoggerFactory);
    }

    /// <summary>Leaves the cluster and stops the actor system.</summary>
    public async ValueTask DisposeAsync()
    {
        if (HasOwnSystem)
        {
            await CoordinatedShutdown.Get(System).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance).ConfigureAwait(false);
        }
        else
        {
            await Tracker.LeaveAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Calls <see cref="DisposeAsync"/> and blocks until it completes.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <param name="loggers">Where the actors log to; null for the console.</param>
    internal static PresenceNode Start(PresenceTrackerOptions options, NodeConfiguration configuration, ILoggerFactory? loggers)
    {
        if (configuration.Config.GetString("akka.actor.provider") != "local" && configuration.Settings.Transport is null)
        {
            var adjusted = ListenAddress.OfThisMachine.Fit(configuration.Config, hasPublicPort: options.NodePublicPort is not null);
            configuration = configuration with { Config = adjusted };
        }

        var system = StartActorSystem(options, configuration, loggers);
        try
        {
            var node = new PresenceNode(system, hasOwnSystem: true);
            if (configuration.Tls is { } tls)
                node.Tracker.Background.Observe("certificate-expiry", tls.WarnBeforeExpiryAsync(system, node.Tracker.Stopped));
            return node;
        }
        catch
        {
            // Otherwise the system would keep listening, and the caller could not stop it.
            system.Dispose();
            throw;
        }
    }

    /// <summary>Wraps the tracker in an application's actor system. Disposing the node leaves that system running.</summary>
    internal static PresenceNode In(ActorSystem system) => new(system, hasOwnSystem: false);

    internal static ActorSystem StartActorSystem(PresenceTrackerOptions options, NodeConfiguration configuration, ILoggerFactory? loggers)
    {
        var config = configuration.Config;
        try
        {
            var system = (options.TimeProvider ?? options.SystemClock) is { } clock
                ? TimeProviderScheduler.CreateSystem(clock, scheduler =>
                    Create(options, configuration with { Config = scheduler.WithFallback(config) }, loggers)
                )
                : Create(options, configuration, loggers);
            ProcessEnd.ExitAfterSignal(system);
            return system;
        }
        catch (Exception failure) when (FindSocketException(failure) is { } socketError)
        {
            // HOCON overrides the other options, so name the source that actually set the address.
            var (host, port) = (config.GetString(PresenceConfig.BindHost), config.GetInt(PresenceConfig.BindPort));
            var isFromOptions = host == options.NodeHost && port == options.NodePort;
            throw new NodeStartException(
                $"{host}:{port}",
                isFromOptions
                    ? $"{nameof(options.NodeHost)}, {nameof(options.NodePort)}"
                    : $"{PresenceConfig.BindHost}, {PresenceConfig.BindPort}",
                socketError.SocketErrorCode == SocketError.AddressAlreadyInUse ? "the port is already in use" : socketError.Message,
                socketError
            );
        }
    }

    private static ActorSystem Create(PresenceTrackerOptions options, NodeConfiguration configuration, ILoggerFactory? loggers)
    {
        // By default, each DotNetty thread that has served a connection keeps a 16 MB buffer arena, which counts toward a container's
        // memory limit. DotNetty reads this variable on first use.
        if (Environment.GetEnvironmentVariable(HeapArenasVariable) is null)
            Environment.SetEnvironmentVariable(HeapArenasVariable, "1");

        var logger = ConfigurationFactory.ParseString(loggers is null ? ConsoleLogger.Config : HostLogger.Config);
        var nodeSetup = new SystemSetup(configuration.Settings, options.ForwardingTimeout, loggers)
        {
            DefaultPort = configuration.DefaultPort,
        };
        Setup?[] setups =
        [
            nodeSetup,
            options.JsonSerializerOptions is { } json ? new PresenceJsonSetup(json) : null,
            options.Store is { } store ? new TrackerStoreSetup(store) : null,
            options.SystemClock is { } clock ? new ClockSetup(clock) : null,
            BootstrapSetup.Create().WithConfig(configuration.Config.WithFallback(logger)),
            configuration.Tls?.ToSetup(),
        ];
        var system = ActorSystem.Create(PresenceTrackerOptions.SystemName, ActorSystemSetup.Create([.. setups.OfType<Setup>()]));
        nodeSetup.HasStarted = true;
        return system;
    }

    private static SocketException? FindSocketException(Exception? exception) =>
        exception switch
        {
            null => null,
            SocketException socketError => socketError,
            AggregateException all => all.InnerExceptions.Select(FindSocketException).FirstOrDefault(found => found is not null),
            _ => FindSocketException(exception.InnerException),
        };

    /// <summary>Marks an actor system that this class created, and carries what HOCON cannot express.</summary>
    internal sealed class SystemSetup(PresenceSettings settings, TimeSpan forwardingTimeout, ILoggerFactory? loggers) : Setup
    {
        /// <summary>Whether the actor system was created. It stays false if the start fails.</summary>
        public volatile bool HasStarted;

        /// <summary>For <see cref="HostLogger"/>, which Akka.NET creates by its type name. Null if the node logs to the console.</summary>
        public ILoggerFactory? Loggers { get; } = loggers;

        public PresenceSettings Settings { get; } = settings;

        public DefaultPortOptions? DefaultPort { get; init; }

        public LeaseOptions LeaseOptions { get; } = new() { AnswerWait = forwardingTimeout };

        /// <summary>Null if the nodes connect directly.</summary>
        public INodeLink? Link { get; } = settings.Transport?.CreateLink(settings.ClusterName);
    }
}
