using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Access;

/// <summary>Stands in for an authorizer that is registered as scoped, and resolves it in a new service scope for each call.</summary>
internal sealed class ScopedAuthorizer(IServiceScopeFactory scopes) : IPresenceAuthorizer
{
    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
        CallAsync(authorizer => authorizer.MayJoinAsync(caller, topic, key, token));

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) =>
        CallAsync(authorizer => authorizer.MayListAsync(caller, topic, token));

    public ValueTask<PresenceAccess> MaySendAsync(PresenceCaller caller, string topic, string? key, string name, CancellationToken token) =>
        CallAsync(authorizer => authorizer.MaySendAsync(caller, topic, key, name, token));

    public ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken token) =>
        CallAsync(authorizer => authorizer.MayWatchAsync(caller, keys, token));

    public ValueTask<PresenceAccess> MayShowAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken token) =>
        CallAsync(authorizer => authorizer.MayShowAsync(caller, topic, key, meta, token));

    public ValueTask<Meta> StampMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken token) =>
        CallAsync(authorizer => authorizer.StampMetaAsync(caller, topic, key, meta, token));

    public ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token) =>
        CallAsync(authorizer => authorizer.StampMessageAsync(caller, message, token));

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
        CallAsync(authorizer => authorizer.IsInvisibleAsync(caller, topic, key, token));

    public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token) =>
        CallAsync(authorizer => authorizer.GetHiddenKeysAsync(caller, token));

    /// <summary>The scope lasts until the call has ended, even if the caller has stopped waiting for it.</summary>
    public async ValueTask<T> CallAsync<T>(Func<IPresenceAuthorizer, ValueTask<T>> call)
    {
        var scope = scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var authorizer = scope.ServiceProvider.GetRequiredService<IPresenceAuthorizer>();
        return await call(authorizer).ConfigureAwait(false);
    }
}
