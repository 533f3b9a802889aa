using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Handlers;

/// <summary>The application's handlers, with a <see cref="ScopedHandler"/> in place of each scoped or transient one.</summary>
internal sealed class RegisteredHandlers
{
    public RegisteredHandlers(CallbackLifetimes lifetimes, IServiceScopeFactory scopes)
    {
        var registrations = lifetimes.RegistrationsOf<IPresenceHandler>();

        // Only an instance can tell on which nodes a handler runs.
        var scope = scopes.CreateAsyncScope();
        try
        {
            All = [.. scope.ServiceProvider.GetServices<IPresenceHandler>().Select(ReplaceIfPerCall)];
        }
        finally
        {
            // The scope's own Dispose throws if a service is only IAsyncDisposable.
            scope.DisposeAsync().AsTask().GetAwaiter().GetResult();
        }

        IPresenceHandler ReplaceIfPerCall(IPresenceHandler handler, int index) =>
            CallbackLifetimes.IsPerCall(registrations.ElementAtOrDefault(index))
                ? new ScopedHandler(registrations[index], handler, scopes)
                : handler;
    }

    public IReadOnlyList<IPresenceHandler> All { get; }
}
