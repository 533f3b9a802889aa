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
/// Provides the single node of a hosted application. It uses the tracker in the application's actor system if there is one, and
/// otherwise starts a separate system. Two trackers would each list only some of the users.
/// </summary>
internal sealed partial class ApplicationNode(IServiceCollection registered)
{
    // The actor systems that must not start a tracker, because their application already has a separate one.
    private static readonly ConditionalWeakTable<ActorSystem, object> WithoutTracker = [];

    /// <exception cref="PresenceConfigurationException">
    /// The configuration is invalid, or options are set although the tracker runs in the application's actor system.
    /// </exception>
    /// <exception cref="InvalidOperationException">The code that creates the application's actor system needs the tracker.</exception>
    public PresenceNode Start(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<PresenceTrackerOptions>>().Value;
        if (services.GetService<ActorSystem>() is { } system)
        {
            // Mark the system before checking it. If a tracker starts there concurrently, at least one side detects the other.
            WithoutTracker.AddOrUpdate(system, system.Name);
            if (system.HasExtension<PresenceTrackerExtension>())
            {
                WithoutTracker.Remove(system);
                SeparateTrackers.Remove(system);
                CheckNoOptionsSet(options, system);
                return PresenceNode.In(system);
            }
        }

        return StartSeparateNode(options, services, ProvidesTrackerService());
    }

    /// <exception cref="PresenceConfigurationException">The application that the system belongs to has a tracker already.</exception>
    public static void CheckMayStartTracker(ActorSystem system)
    {
        if (WithoutTracker.TryGetValue(system, out _))
        {
            throw new PresenceConfigurationException(
                "akka.extensions",
                string.Join(", ", system.Settings.Config.GetStringList("akka.extensions", [])),
                $"a list with \"{typeof(PresenceTrackerExtensionProvider).FullName}, {nameof(PresenceTracker)}\", which "
                    + $".WithPresenceTracker() in AddAkka(...) adds. The tracker of {system.Name} starts after AddPresenceTracker() or "
                    + "AddPresence() has already started a separate one, so the two would not share presences"
            );
        }
    }

    /// <param name="providesTracker">Whether to warn if another actor system in this process has a tracker outside its cluster.</param>
    private static PresenceNode StartSeparateNode(PresenceTrackerOptions options, IServiceProvider services, bool providesTracker)
    {
        var loggers = options.LoggerFactory ?? services.GetService<ILoggerFactory>();
        var logger = loggers?.CreateLogger<ApplicationNode>() ?? NullLogger<ApplicationNode>.Instance;

        // Binding options to a section registers a change token source for them.
        var isBound = services.GetServices<IOptionsChangeTokenSource<PresenceTrackerOptions>>().Any();
        var hasOwnSection = isBound || options.HasSection;
        if (services.GetService<IConfiguration>() is { } application)
        {
            if (isBound)
                options = WithoutBoundDefaults(options, application);
            options = options.HasSection
                ? DefaultSection.ApplyInMemory(options, application)
                : DefaultSection.Apply(options, application, logger);
        }

        if (options is { InMemory: true, Store: { } store } && !DesignTime.IsActive)
            InMemoryNodeHasStore(logger, store.GetType().Name);

        var configuration = options.Read();
        if (services.GetService<IHostApplicationLifetime>() is not null)
            configuration = configuration with { Config = configuration.Config.WithFallback(ShutdownSignals.LeftToHost) };
        PresenceNode node;
        try
        {
            node = FreePortFallback.Start(options, configuration, loggers, services.GetService<IHostEnvironment>());
        }
        catch (NodeStartException failure)
            when (FreePortFallback.IsPortUnavailable(failure) && !hasOwnSection && !configuration.HasConfiguredPort)
        {
            var advice = $"Set {DefaultSection.Name}:NodePort to another port or, in tests, {DefaultSection.Name}:InMemory to true.";
            throw new NodeStartException(failure.Value, failure.Option, $"{failure.Fault}. {advice}", failure.InnerException!);
        }

        if (providesTracker)
            SeparateTrackers.Add(node.System, node.Tracker, isHosted: true);
        return node;
    }

    // .NET's binder assigns every property, including those that have no key in the section.
    private static PresenceTrackerOptions WithoutBoundDefaults(PresenceTrackerOptions options, IConfiguration configuration)
    {
        var names = configuration.AsEnumerable().Select(entry => ConfigurationPath.GetSectionKey(entry.Key)).ToList();
        var defaults = new PresenceTrackerOptions();
        var untouched =
            from property in typeof(PresenceTrackerOptions).GetProperties()
            where Equals(property.GetValue(options), property.GetValue(defaults))
            where property.Name == nameof(options.InMemory) || !names.Contains(property.Name, StringComparer.OrdinalIgnoreCase)
            select NodeSection.Names.Find(property.Name);
        return options.Unassigned([.. untouched.OfType<string>()]);
    }

    [LoggerMessage(
        1047,
        LogLevel.Warning,
        "InMemory is set, but the node still uses its store ({Store}) for bans and last-seen times. "
            + "In tests, set PresenceTrackerOptions.Store to null or to a temporary store, so that they do not change real data."
    )]
    private static partial void InMemoryNodeHasStore(ILogger logger, string store);

    /// <summary>
    /// Whether the <see cref="Tracker"/> service resolves to this node, and not to one that the application registered itself.
    /// </summary>
    private bool ProvidesTrackerService() =>
        registered.Last(service => service.ServiceType == typeof(Tracker) && !service.IsKeyedService).ImplementationFactory?.Method.Module
        == typeof(ApplicationNode).Module;

    // The options only apply to an actor system that we create. Reject them instead of silently ignoring them.
    private static void CheckNoOptionsSet(PresenceTrackerOptions options, ActorSystem system)
    {
        // This option has no equivalent in an application's system, and the remedy makes all other options apply.
        if (options.Transport is { Name: var server })
        {
            throw new PresenceConfigurationException(
                $"{nameof(PresenceTrackerOptions)}.{nameof(options.Transport)}",
                server,
                $"no value, because the tracker runs in the actor system {system.Name}, and can use {server} only in an actor system "
                    + "of its own. Remove .WithPresenceTracker() from AddAkka(...), or the tracker from akka.extensions, so that it "
                    + "starts its own system. Otherwise, remove this option and connect the nodes with Akka.Remote"
            );
        }

        var defaults = new PresenceTrackerOptions();
        var allowed =
            $"no value, because the tracker runs in the actor system {system.Name}: set it in AddAkka(...) with "
            + ".WithPresenceTracker(options => ...) or in HOCON";
        var faults = typeof(PresenceTrackerOptions)
            .GetProperties()
            .Where(option => IsSet(option.GetValue(options), option.GetValue(defaults)))
            .Select(option => $"{nameof(PresenceTrackerOptions)}.{option.Name}")
            .Concat(options.SectionValues.Select(value => value.Origin))
            .Select(option => new ConfigurationFault(option, SettingsReader.Hidden, allowed))
            .Concat(options.SectionFaults)
            .ToImmutableArray();
        if (!faults.IsEmpty)
        {
            throw new PresenceConfigurationException(faults);
        }

        static bool IsSet(object? value, object? byDefault) =>
            value is ICollection<string> list ? list.Count > 0 : !Equals(value, byDefault);
    }
}
