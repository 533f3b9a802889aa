using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Allows everything, but each answer takes as long as a slow database query.</summary>
internal sealed class SlowAuthorizer : IPresenceAuthorizer
{
    public const int QueryMilliseconds = 50;

    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        QueryAsync(cancellationToken);

    public ValueTask<PresenceAccess> MayShowAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => QueryAsync(cancellationToken);

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        QueryAsync(cancellationToken);

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => QueryAsync(cancellationToken);

    private static async ValueTask<PresenceAccess> QueryAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(QueryMilliseconds, cancellationToken);
        return PresenceAccess.Allowed;
    }
}
