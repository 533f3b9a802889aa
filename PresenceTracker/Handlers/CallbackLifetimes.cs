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

    /// <summary>Whether each call gets a new instance in its own service scope.</summary>
    public static bool IsPerCall(ServiceDescriptor? registration) =>
        registration?.Lifetime is ServiceLifetime.Scoped or ServiceLifetime.Transient;

    /// <summary>The registrations of a service, in the order in which the container returns their instances.</summary>
    public List<ServiceDescriptor> RegistrationsOf<TService>() =>
        [.. services.Where(service => service.ServiceType == typeof(TService) && !service.IsKeyedService)];

    /// <summary>Returns an instance that can be kept for the life of the application; null if the service is not registered.</summary>
    /// <param name="createScoped">Creates the stand-in for a scoped or transient service, which resolves it for each call.</param>
    public TService? Resolve<TService>(Func<IServiceScopeFactory, TService> createScoped) =>
        IsPerCall(RegistrationsOf<TService>().LastOrDefault())
            ? createScoped(provider.GetRequiredService<IServiceScopeFactory>())
            : provider.GetService<TService>();

    public void WarnOfUnusedHandlers()
    {
        if (RegistrationsOf<IPresenceHandler>() is not [] && RegistrationsOf<RegisteredHandlers>() is [])
            LogUnusedHandler();
    }

    [LoggerMessage(
        5010,
        LogLevel.Warning,
        "An IPresenceHandler is registered but receives no events. Register it with AddPresenceHandler or AddScopedPresenceHandler."
    )]
    private partial void LogUnusedHandler();
}
