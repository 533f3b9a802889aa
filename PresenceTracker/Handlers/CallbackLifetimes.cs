using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Handlers;

/// <summary>Finds out how the application has registered its authorizer, enricher and handlers. A built container does not tell.</summary>
internal sealed partial class CallbackLifetimes(IServiceCollection services, IServiceProvider provider)
{
    private readonly ILogger _logger = provider.GetRequiredService<ILogger<CallbackLifetimes>>();

    public static void AddTo(IServiceCollection services) =>
        services.TryAddSingleton(provider => new CallbackLifetimes(services, provider));

    /// <summary>The registrations of a service, in the order in which the container returns their instances.</summary>
    public List<ServiceDescriptor> RegistrationsOf<TService>() =>
        [.. services.Where(service => service.ServiceType == typeof(TService) && !service.IsKeyedService)];

    /// <summary>Returns an instance that can be kept for the life of the application; null if the service is not registered.</summary>
    /// <param name="createScoped">Creates the stand-in for a scoped service, which resolves that service for each call.</param>
    public TService? Resolve<TService>(Func<IServiceScopeFactory, TService> createScoped)
    {
        var lifetime = RegistrationsOf<TService>().LastOrDefault()?.Lifetime;
        if (lifetime == ServiceLifetime.Scoped)
            return createScoped(provider.GetRequiredService<IServiceScopeFactory>());

        if (lifetime == ServiceLifetime.Transient)
            LogTransient(typeof(TService).Name);
        return provider.GetService<TService>();
    }

    public void WarnOfUnusedHandlers()
    {
        if (RegistrationsOf<IPresenceHandler>() is not [] && RegistrationsOf<RegisteredHandlers>() is [])
            LogUnusedHandler();
    }

    // It stays one instance, because an existing application may keep state in it.
    [LoggerMessage(
        5009,
        LogLevel.Warning,
        "An {Service} is registered as transient, but one instance serves all calls. "
            + "Register it as scoped to get an instance for each call, as a DbContext requires, or else as a singleton."
    )]
    public partial void LogTransient(string service);

    [LoggerMessage(
        5010,
        LogLevel.Warning,
        "An IPresenceHandler is registered but receives no events. Register it with AddPresenceHandler or AddScopedPresenceHandler."
    )]
    private partial void LogUnusedHandler();
}
