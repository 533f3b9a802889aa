using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace PresenceTracker.Handlers;

/// <summary>Finds out how the application has registered its authorizer, enricher and handlers. A built container does not tell.</summary>
internal sealed class CallbackLifetimes(IServiceCollection services, IServiceProvider provider)
{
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

    /// <summary>Returns a class that implements the service, but is registered as itself or as a base class.</summary>
    public Type? FindUnderOtherType<TService>() =>
        services
            .Where(service => !service.IsKeyedService && service.ServiceType != typeof(TService))
            .Where(service => service.ServiceType.IsAssignableTo(typeof(TService)))
            .Select(ClassOf)
            .FirstOrDefault();

    /// <exception cref="InvalidOperationException">A handler is registered, but would receive no events.</exception>
    public void CheckHandlers()
    {
        if (RegistrationsOf<RegisteredHandlers>() is not [])
            return;

        var handler = RegistrationsOf<IPresenceHandler>().Select(ClassOf).FirstOrDefault() ?? FindUnderOtherType<IPresenceHandler>();
        if (handler is null)
            return;

        var name = handler.IsInterface ? "YourHandler" : handler.Name;
        throw new InvalidOperationException(
            $"The {handler.Name} that is registered would receive no events. "
                + $"Register it with builder.Services.AddPresenceHandler<{name}>() or AddScopedPresenceHandler<{name}>()."
        );
    }

    private static Type ClassOf(ServiceDescriptor registration) =>
        registration.ImplementationType ?? registration.ImplementationInstance?.GetType() ?? registration.ServiceType;
}
