using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Handlers;

/// <summary>Stands in for a scoped or transient handler, and creates it in a new service scope for each call.</summary>
/// <param name="sample">An instance of the handler, which is not kept.</param>
internal sealed class ScopedHandler(ServiceDescriptor registration, IPresenceHandler sample, IServiceScopeFactory scopes) : IPresenceHandler
{
    private readonly Type _type = sample.GetType();

    public PresenceHandlerScope Scope { get; } = sample.Scope;

    /// <summary>The application's type, which identifies a handler in logs and across nodes.</summary>
    public static Type TypeOf(IPresenceHandler handler) => (handler as ScopedHandler)?._type ?? handler.GetType();

    public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken) =>
        CallAsync(handler => handler.HandleAsync(change, key, cancellationToken));

    public ValueTask ResetAsync(DateTimeOffset before, CancellationToken cancellationToken) =>
        CallAsync(handler => handler.ResetAsync(before, cancellationToken));

    private async ValueTask CallAsync(Func<IPresenceHandler, ValueTask> call)
    {
        var scope = scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);

        // The container can only create all handlers together, so this one is created and disposed here, as SignalR does with a hub.
        var handler = registration.ImplementationFactory?.Invoke(scope.ServiceProvider)
            ?? ActivatorUtilities.CreateInstance(scope.ServiceProvider, _type);
        try
        {
            await call((IPresenceHandler)handler).ConfigureAwait(false);
        }
        finally
        {
            if (handler is IAsyncDisposable disposable)
                await disposable.DisposeAsync().ConfigureAwait(false);
            else
                (handler as IDisposable)?.Dispose();
        }
    }
}
