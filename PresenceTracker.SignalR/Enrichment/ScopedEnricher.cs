using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Enrichment;

/// <summary>Stands in for an enricher that is registered as scoped, and resolves it in a new service scope for each call.</summary>
internal sealed class ScopedEnricher(IServiceScopeFactory scopes) : IPresenceEnricher
{
    public async ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
        string topic,
        IReadOnlyCollection<string> keys,
        CancellationToken token
    )
    {
        var scope = scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        return await scope.ServiceProvider.GetRequiredService<IPresenceEnricher>().FetchAsync(topic, keys, token).ConfigureAwait(false);
    }
}
