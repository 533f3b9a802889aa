using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using PresenceTracker.Configuration;

namespace PresenceTracker.Hosting;

/// <summary>
/// The one node of an application: its own actor system's, if it has one with the tracker in it, and else one with an actor system for
/// presence alone. Two would know nothing of each other, and each would list half.
/// </summary>
internal sealed partial class ApplicationNode(IServiceCollection registered)
{
    // Of Akka.Hosting, which calls the function of AddAkka(...) as it makes this one.
    private const string BuilderOfSystem = "Akka.Hosting.AkkaConfigurationBuilder";

    // Actor systems of applications whose tracker is elsewhere.
    private static readonly ConditionalWeakTable<ActorSystem, object> WithoutTracker = [];

    private PresenceNode? _early;

    /// <exception cref="PresenceConfigurationException">
    /// The node cannot start as it is configured, or options are set that it cannot have.
    /// </exception>
    public PresenceNode Start(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<PresenceTrackerOptions>>().Value;
        if (IsSystemBeingMade())
        {
            // Whoever configures it by what the tracker says cannot wait for it.
            return _early = StartOwn(options, services, isUsed: false);
        }

        if (services.GetService<ActorSystem>() is { } system && _early is null)
        {
            // First noted, then looked: a tracker that starts there at this moment sees the one or is seen by the other.
            WithoutTracker.AddOrUpdate(system, system.Name);
            if (system.HasExtension<PresenceTrackerExtension>())
            {
                WithoutTracker.Remove(system);
                SeparateTrackers.Remove(system);
                CheckUnset(options, system);
                return PresenceNode.In(system);
            }
        }

        return _early ?? StartOwn(options, services, IsTrackerOfNode());
    }

    /// <summary>For when the host starts: the node may be older than the application's actor system.</summary>
    /// <exception cref="InvalidOperationException">That system has a tracker too.</exception>
    public void CheckOne(IServiceProvider services)
    {
        if (_early is not null && services.GetService<ActorSystem>() is { } system)
        {
            WithoutTracker.AddOrUpdate(system, system.Name);
            if (system.HasExtension<PresenceTrackerExtension>())
            {
                throw new InvalidOperationException(
                    $"Two presence trackers were started: one by the actor system {system.Name}, and one because the AddAkka(...) "
                        + $"callback resolved {nameof(Tracker)} before that system existed. "
                        + $"Resolve {nameof(Tracker)} in WithActors(...) instead, which runs later."
                );
            }
        }
    }

    /// <summary>For the tracker of an actor system, before it starts.</summary>
    /// <exception cref="PresenceConfigurationException">The application that the system belongs to has a tracker already.</exception>
    public static void CheckNoOther(ActorSystem system)
    {
        if (WithoutTracker.TryGetValue(system, out _))
        {
            throw new PresenceConfigurationException([
                new ConfigurationFault(
                    "akka.extensions",
                    string.Join(", ", system.Settings.Config.GetStringList("akka.extensions", [])),
                    $"a list with \"{typeof(PresenceTrackerExtensionProvider).FullName}, {nameof(PresenceTracker)}\", which "
                        + ".WithPresenceTracker() in AddAkka(...) adds. The tracker "
                        + $"of {system.Name} starts after AddPresenceTracker() or AddPresence() has already started a separate "
                        + $"one, so the two "
                        + "would not share presences"
                ),
            ]);
        }
    }

    private static PresenceNode StartOwn(PresenceTrackerOptions options, IServiceProvider services, bool isUsed)
    {
        var loggers = options.LoggerFactory ?? services.GetService<ILoggerFactory>();
        var logger = loggers?.CreateLogger<ApplicationNode>() ?? NullLogger<ApplicationNode>.Instance;

        // Binding options to a section registers a change token source for them.
        var isBound = services.GetServices<IOptionsChangeTokenSource<PresenceTrackerOptions>>().Any();
        var hasOwnSection = isBound || options.HasSection;
        if (services.GetService<IConfiguration>() is { } application)
        {
            options = hasOwnSection
                ? DefaultSection.ApplyInMemory(isBound ? WithoutBoundDefaults(options, application) : options, application)
                : DefaultSection.Apply(options, application, logger);
        }

        var configuration = options.Read();
        PresenceNode node;
        try
        {
            node = PresenceNode.Start(options, configuration, loggers);
        }
        catch (NodeStartException taken) when (IsPortInUse(taken) && CanUseAnyPort(configuration, services))
        {
            node = PresenceNode.Start(options, configuration.OnFreePort(), loggers);
            UsesFreePort(logger, taken.Value, node.Tracker.Self.Address);
        }
        catch (NodeStartException taken) when (IsPortInUse(taken) && !hasOwnSection && !configuration.HasConfiguredPort)
        {
            var advice = $"Set {DefaultSection.Name}:NodePort to another port or, in tests, {DefaultSection.Name}:InMemory to true.";
            throw new NodeStartException(taken.Value, taken.Option, $"{taken.Fault}. {advice}", taken.InnerException!);
        }

        if (isUsed)
            SeparateTrackers.Add(node.System, node.Tracker, isHosted: true);
        return node;
    }

    // .NET's binder assigns every property, including those that have no key in the section.
    private static PresenceTrackerOptions WithoutBoundDefaults(PresenceTrackerOptions options, IConfiguration configuration)
    {
        var hasPort =
            options.NodePort != new PresenceTrackerOptions().NodePort
            || configuration
                .AsEnumerable()
                .Any(entry =>
                    ConfigurationPath.GetSectionKey(entry.Key).Equals(nameof(options.NodePort), StringComparison.OrdinalIgnoreCase)
                );
        return hasPort ? options.Unassigned(NodeSection.InMemory) : options.Unassigned(NodeSection.InMemory, NodeSection.Port);
    }

    private static bool IsPortInUse(NodeStartException failure) =>
        failure.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse };

    // In production, other nodes may expect this one at the default port even if it has no seeds.
    private static bool CanUseAnyPort(NodeConfiguration configuration, IServiceProvider services) =>
        services.GetService<IHostEnvironment>()?.IsDevelopment() == true
        && configuration is { HasConfiguredPort: false, Settings.IsInAkkaCluster: false }
        && configuration.Settings.DiscoverySettings().IsEmpty;

    [LoggerMessage(
        1007,
        LogLevel.Information,
        "{DefaultAddress} is already in use, so the presence tracker listens on {Address}. "
            + "This happens only in the Development environment."
    )]
    private static partial void UsesFreePort(ILogger logger, string defaultAddress, string address);

    /// <summary>Whether <see cref="Tracker"/> is that of this node, and not one that the application has registered itself.</summary>
    private bool IsTrackerOfNode() =>
        registered.Last(service => service.ServiceType == typeof(Tracker) && !service.IsKeyedService).ImplementationFactory?.Method.Module
        == typeof(ApplicationNode).Module;

    /// <summary>
    /// Whether this thread is inside the factory of the application's actor system. Resolving the system there would run the factory again.
    /// </summary>
    /// <remarks>No public API reveals this, so it inspects the stack. See "The host process" in docs/internals/architecture.md.</remarks>
    private bool IsSystemBeingMade()
    {
        // Compares tokens, because a method of a generic type has a different MethodInfo on the stack. Dynamic methods have no token.
        var makers = registered
            .Where(service => service.ServiceType == typeof(ActorSystem) || service.ServiceType.FullName == BuilderOfSystem)
            .Select(service => service.IsKeyedService ? null : service.ImplementationFactory?.Method)
            .Select(maker => (maker?.Module, maker?.MetadataToken))
            .ToHashSet();
        return makers.Count > 0
            && new StackTrace()
                .GetFrames()
                .Any(frame =>
                    frame.GetMethod() is { DeclaringType: not null } method && makers.Contains((method.Module, method.MetadataToken))
                );
    }

    // They are for a system that does not exist then, and nothing is ignored in silence.
    private static void CheckUnset(PresenceTrackerOptions options, ActorSystem system)
    {
        var defaults = new PresenceTrackerOptions();
        var set = typeof(PresenceTrackerOptions)
            .GetProperties()
            .Where(option =>
                option.GetValue(options) is var value
                && (value is ICollection<string> list ? list.Count > 0 : !Equals(value, option.GetValue(defaults)))
            )
            .Select(option => $"{nameof(PresenceTrackerOptions)}.{option.Name}")
            .Concat(options.SectionValues.Select(value => value.Origin))
            .Select(option => new ConfigurationFault(
                option,
                SettingsReader.Hidden,
                $"no value, because the tracker runs in the actor system {system.Name}: set it in AddAkka(...) with "
                    + ".WithPresenceTracker(options => ...) or in HOCON"
            ))
            .Concat(options.FaultsOfSection)
            .ToList();
        if (set.Count > 0)
        {
            throw new PresenceConfigurationException([.. set]);
        }
    }
}
