using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Handlers;

/// <summary>The application's handlers, with a <see cref="ScopedHandler"/> in place of each scoped one.</summary>
internal sealed class RegisteredHandlers : IDisposable
{
    private AsyncServiceScope? _startupScope;

    public RegisteredHandlers(CallbackLifetimes lifetimes, IServiceProvider provider)
    {
        var registrations = lifetimes.RegistrationsOf<IPresenceHandler>();
        var hasTransient = registrations.Exists(registration => registration.Lifetime == ServiceLifetime.Transient);
        if (hasTransient)
            lifetimes.LogTransient(nameof(IPresenceHandler));

        // Only an instance can tell on which nodes a handler runs.
        var scopes = provider.GetRequiredService<IServiceScopeFactory>();
        _startupScope = registrations.Exists(IsScoped) ? scopes.CreateAsyncScope() : null;
        All = [.. (_startupScope?.ServiceProvider ?? provider).GetServices<IPresenceHandler>().Select(ReplaceIfScoped)];

        // A transient handler stays in use, and would be disposed with the scope.
        if (!hasTransient)
            Dispose();

        IPresenceHandler ReplaceIfScoped(IPresenceHandler handler, int index) =>
            IsScoped(registrations.ElementAtOrDefault(index)) ? new ScopedHandler(registrations[index], handler, scopes) : handler;
    }

    public IReadOnlyList<IPresenceHandler> All { get; }

    // The scope's own Dispose throws if a service is only IAsyncDisposable.
    public void Dispose()
    {
        _startupScope?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _startupScope = null;
    }

    private static bool IsScoped(ServiceDescriptor? registration) => registration?.Lifetime == ServiceLifetime.Scoped;
}
