using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.Configuration;
using PresenceTracker.Handlers;
using PresenceTracker.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the presence tracker with dependency injection. The application does not need to use Akka.NET.</summary>
public static class PresenceTrackerServiceCollectionExtensions
{
    /// <summary>
    /// Adds a presence node that starts with the host and leaves the cluster when the host stops. Inject <see cref="Tracker"/> to use it.
    /// </summary>
    /// <param name="configure">
    /// Configures the node at startup. It runs in registration order with any <c>services.Configure&lt;PresenceTrackerOptions&gt;(...)</c>
    /// calls. Options that it sets override the <c>Presence</c> configuration section.
    /// </param>
    /// <remarks>
    /// <para>The node reads the <c>Presence</c> configuration section, unless you pass another. An unknown key in that section stops
    /// startup.</para>
    /// <para>The node creates its own actor system, which logs through the host's logging. If the application registers an
    /// <c>ActorSystem</c> with a tracker, for example with <c>AddAkka(...)</c> and <c>.WithPresenceTracker()</c>, that tracker is used
    /// instead. The order of registration does not matter.</para>
    /// <para>Starting the host throws <see cref="PresenceConfigurationException"/> or <see cref="NodeStartException"/> if the node cannot
    /// start. A second tracker, in an actor system that is not registered in the container, causes a warning.</para>
    /// <para>If the node fails later (<see cref="Tracker.HasFailed"/>), the application is stopped so that its supervisor can restart it.
    /// This does not happen if the tracker runs in the application's own actor system. To keep running after a failure, start a
    /// <see cref="PresenceNode"/> yourself.</para>
    /// </remarks>
    public static IServiceCollection AddPresenceTracker(this IServiceCollection services, Action<PresenceTrackerOptions>? configure = null)
    {
        services.AddOptions<PresenceTrackerOptions>().Configure(options => configure?.Invoke(options));
        services.TryAddEnumerable(ServiceDescriptor.Singleton(typeof(IValidateOptions<>), typeof(BoundSectionCheck<>)));
        services.TryAddSingleton(_ => new ApplicationNode(services));
        services.TryAddSingleton(provider => provider.GetRequiredService<ApplicationNode>().Start(provider));
        services.TryAddSingleton(provider => provider.GetRequiredService<PresenceNode>().Tracker);
        CallbackLifetimes.AddTo(services);
        services.AddHostedService<PresenceTrackerService>();
        return services;
    }

    /// <summary>
    /// Adds a presence node configured from a configuration section. See
    /// <see cref="AddPresenceTracker(IServiceCollection, Action{PresenceTrackerOptions}?)"/>.
    /// </summary>
    /// <remarks>
    /// <para>The section replaces the default <c>Presence</c> section. It can contain <c>node-host</c>, <c>node-port</c>,
    /// <c>node-public-host</c>, <c>node-public-port</c>, <c>in-memory</c>, <c>hocon</c>, <c>hocon-file</c>, and every key under
    /// <c>presence</c> in <c>reference.conf</c>. Any other key makes host startup throw
    /// <see cref="PresenceConfigurationException"/>.</para>
    /// <para>Write names as <c>leave-grace</c> or <c>LeaveGrace</c>, lists as arrays or comma-separated text, and durations as
    /// <c>500 ms</c> or <c>00:00:00.500</c>.</para>
    /// </remarks>
    public static IServiceCollection AddPresenceTracker(this IServiceCollection services, IConfiguration section) =>
        services.AddPresenceTracker(options => NodeSection.Read(section, options));

    /// <summary>Registers a server-side handler that is called for every join, update and leave after the node starts.</summary>
    /// <remarks>The handler is a singleton. If it needs a scoped service, use <see cref="AddScopedPresenceHandler"/>.</remarks>
    public static IServiceCollection AddPresenceHandler<THandler>(this IServiceCollection services)
        where THandler : class, IPresenceHandler => services.AddSingleton<IPresenceHandler, THandler>().AddHandlerService();

    /// <summary>
    /// Registers a server-side handler that is created in a new service scope for each call, so that it can use a <c>DbContext</c>.
    /// </summary>
    /// <remarks>One more instance is created at startup, to read its <see cref="IPresenceHandler.Scope"/>.</remarks>
    public static IServiceCollection AddScopedPresenceHandler<THandler>(this IServiceCollection services)
        where THandler : class, IPresenceHandler => services.AddScoped<IPresenceHandler, THandler>().AddHandlerService();

    internal static void AddPresenceTrackerIfMissing(this IServiceCollection services)
    {
        if (services.All(service => service.ServiceType != typeof(Tracker)))
            services.AddPresenceTracker();
    }

    private static IServiceCollection AddHandlerService(this IServiceCollection services)
    {
        CallbackLifetimes.AddTo(services);
        services.TryAddSingleton<RegisteredHandlers>();
        if (DesignTime.IsActive)
            return services;

        return services.AddHostedService(provider =>
            ActivatorUtilities.CreateInstance<PresenceHandlerService>(provider, provider.GetRequiredService<RegisteredHandlers>().All)
        );
    }
}
