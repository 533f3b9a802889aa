using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace PresenceTracker.SignalR.Sessions.Inspection;

/// <summary>Asks every node for a user's connections and for what it last denied the user (rejections). Thread-safe.</summary>
internal sealed class UserInspector
{
    private const int ConnectionsMax = 20;
    private const int RejectionsMax = 20;

    private readonly SessionRegistry _sessions;
    private readonly NodeQueries<Query> _queries;

    public UserInspector(SessionRegistry sessions)
    {
        _sessions = sessions;
        _queries = new(sessions.Tracker, "presence:inspection", query => query with { Found = FindHere(query.Key) });
        sessions.Background.Observe(nameof(UserInspector), StartAsync());
    }

    /// <param name="key">A user ID or a presence key.</param>
    /// <returns>What the nodes have found, and the addresses of those that did not answer.</returns>
    public async Task<(Findings Found, string[] Unanswered)> InspectAsync(string key, CancellationToken cancellationToken)
    {
        var nodes = _sessions.Tracker.Nodes;
        var answers = await Task.WhenAll(nodes.Select(node => AskAsync(node, key, cancellationToken))).ConfigureAwait(false);
        var all = answers.OfType<Findings>().ToList();
        var (connections, rejections) = (all.SelectMany(found => found.Connections), all.SelectMany(found => found.Rejections));
        var unanswered = nodes.Where((_, index) => answers[index] is null).Select(node => node.Node.Address).Distinct();
        return (Limit(key, all.Sum(found => found.Count), connections, rejections), [.. unanswered]);
    }

    // The user's own entries come first, because other clients can ask for that key, and must not push them out of the report.
    private static Findings Limit(string key, int count, IEnumerable<ConnectionRow> connections, IEnumerable<Rejection> rejections) =>
        new(
            count,
            [.. connections.OrderBy(connection => connection.UserId != key).Take(ConnectionsMax)],
            [.. rejections.OrderBy(entry => entry.UserId != key).ThenByDescending(entry => entry.At).Take(RejectionsMax)]
        );

    private async Task<Findings?> AskAsync(NodeStatus node, string key, CancellationToken cancellationToken)
    {
        try
        {
            var timeout = _sessions.Options.InspectionTimeout;
            return node.State == NodeState.Down
                ? null
                : (await _queries.AskAsync(node.Node, new(key), timeout, cancellationToken).ConfigureAwait(false))?.Found;
        }
        catch (LimitExceededException)
        {
            // The queue to that node is full.
            return null;
        }
    }

    private async Task StartAsync()
    {
        try
        {
            await _queries.StartAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is InvalidOperationException or TrackerStoppedException)
        {
            // Another host in this process shares the tracker and answers for the node, or the node has stopped.
        }
    }

    // Finds the connections that use the key or were rejected for it. It scans, because an index would cost every join memory and time.
    private Findings FindHere(string key)
    {
        var rejected = _sessions.Rejections.Find(key, []).Select(entry => entry.Connection).ToHashSet();
        var found = _sessions.All.Where(session => rejected.Contains(session.Id) || session.Driver.Read(UsesKey)).ToList();

        // Search again, to add what those connections were denied under other keys.
        var rejections = _sessions.Rejections.Find(key, found.Select(session => session.Id).ToHashSet());
        var first = found
            .OrderBy(session => !session.Driver.Core.UserIds.Contains(key))
            .ThenBy(session => session.Id, StringComparer.Ordinal);
        return Limit(key, found.Count, first.Take(ConnectionsMax).Select(ConnectionRow.Of), rejections);

        bool UsesKey(SessionCore core) => // As a user ID, or as the key of a granted or requested subscription (slot).
            core.UserIds.Contains(key) || core.Slots.Values.Any(slot => SubscriptionRow.SpecOf(slot)?.Key == key);
    }

    /// <param name="Count">The number of connections, including those that are not listed.</param>
    internal sealed record Findings(int Count, IReadOnlyList<ConnectionRow> Connections, IReadOnlyList<Rejection> Rejections);

    private sealed record Query(string Key, Findings? Found = null) : NodeQuery; // Asked without Found; the answer has it.

    // Creates the inspector, and with it the services that record sign-outs, so that a node answers before its first client arrives. It
    // waits for the host to start, because resolving them starts the tracker.
    internal sealed class Starter(IServiceProvider services) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            var started = services.GetService<IHostApplicationLifetime>()?.ApplicationStarted;
            started?.Register(() => services.GetRequiredService<UserInspector>());
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
