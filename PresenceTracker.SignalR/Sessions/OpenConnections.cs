using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Finds out which presences have an open connection on any node. After a page reload, the old connection stays listed for the leave grace,
/// and must not count toward a limit. Thread-safe.
/// </summary>
internal sealed class OpenConnections(Tracker tracker, SessionRegistry sessions)
{
    private const string OwnerPrefix = "connection:";

    private readonly NodeQueries<Query> _queries = new(tracker, "presence:connections", query =>
        query with
        {
            Ids = [.. query.Ids.Where(sessions.IsOpen)],
        }
    );

    private bool _isStarted;

    /// <summary>Starts answering other nodes. Can be called more than once.</summary>
    public void Start()
    {
        if (!Interlocked.Exchange(ref _isStarted, true))
            sessions.Background.Observe(nameof(OpenConnections), _queries.StartAsync());
    }

    /// <returns>Those of the presences whose connection has ended, or whose node does not answer.</returns>
    public Task<List<Presence>> ClosedAsync(IEnumerable<Presence> presences, CancellationToken cancellationToken) =>
        FindClosedAsync(presences, includesUnanswered: true, cancellationToken);

    /// <returns>Those of the presences whose node has answered that their connection has ended.</returns>
    public Task<List<Presence>> SurelyClosedAsync(IEnumerable<Presence> presences) =>
        FindClosedAsync(presences, includesUnanswered: false, CancellationToken.None);

    /// <summary>Whether a client connection owns the presence, and not a backend.</summary>
    public static bool HasConnection(Presence presence) => presence.OwnerUtf8.Span.StartsWith("connection:"u8);

    private static string IdOf(Presence presence) => presence.Owner[OwnerPrefix.Length..];

    private async Task<List<Presence>> FindClosedAsync(IEnumerable<Presence> presences, bool includesUnanswered, CancellationToken token)
    {
        var byNode = presences.Where(HasConnection).GroupBy(presence => presence.Node);
        var closed = await Task.WhenAll(byNode.Select(ClosedOnNodeAsync)).ConfigureAwait(false);
        return [.. closed.SelectMany(ofNode => ofNode)];

        async Task<IEnumerable<Presence>> ClosedOnNodeAsync(IGrouping<NodeId, Presence> ofNode)
        {
            var query = new Query([.. ofNode.Select(IdOf).Distinct()]);
            var open = await _queries.AskAsync(ofNode.Key, query, sessions.Options.OpenConnectionsTimeout, token).ConfigureAwait(false);
            if (open is null)
                return includesUnanswered ? ofNode : [];

            HashSet<string> openIds = [.. open.Ids];
            return ofNode.Where(presence => !openIds.Contains(IdOf(presence)));
        }
    }

    /// <param name="Ids">The connection ids to check, or in a reply, those that are open.</param>
    private sealed record Query(string[] Ids) : NodeQuery;
}
