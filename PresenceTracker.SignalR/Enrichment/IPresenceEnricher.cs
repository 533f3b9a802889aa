namespace PresenceTracker.SignalR.Enrichment;

/// <summary>
/// Looks up fields that clients receive next to a key's metas, such as a user's name and picture. It corresponds to <c>fetch</c> in
/// Phoenix. Register one as scoped to get a service scope for each call, or as a singleton, which must be thread-safe.
/// </summary>
/// <remarks>
/// <para>All clients of a topic receive the same fields, in states, diffs and lists. The enricher therefore runs outside any request, and
/// has no <c>HttpContext</c> or current user.</para>
/// <para>Each node caches results, including empty ones, for <see cref="Hubs.PresenceHubOptions.EnricherCacheTime"/> or until
/// <see cref="Tracker.RefreshAsync"/> is called for the key. A leave carries the cached fields and causes no lookup.</para>
/// <para>If the enricher throws or exceeds <see cref="Hubs.PresenceHubOptions.EnricherTimeout"/>, clients receive the cached fields or only
/// the metas. The failure is logged and counted in <c>presence.enricher.fallbacks</c>, and the topic is not looked up again for 5 seconds.
/// Use asynchronous I/O: an enricher that blocks threads can still delay clients.</para>
/// </remarks>
public interface IPresenceEnricher
{
    /// <summary>Looks up the fields of some keys in a topic.</summary>
    /// <param name="keys">The distinct keys that are about to be sent and are not in the cache.</param>
    /// <param name="cancellationToken">Canceled when the timeout has passed.</param>
    /// <returns>
    /// A JSON object for each key that has fields. Its members are written next to <c>metas</c>; a member named <c>metas</c> is ignored.
    /// The size limit for metas applies.
    /// </returns>
    ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
        string topic,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    );
}
