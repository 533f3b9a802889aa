namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that no list shows a client twice, and that a connection is superseded only by a higher attempt, and always by a listed one.
/// <see cref="LostChecker"/> checks that the highest attempt keeps its presence.
/// </summary>
internal sealed class AttemptChecker : Checker
{
    private readonly List<ClientAttempt> _attempts = [];

    public override string Rule => "only the latest attempt of a client stays";

    /// <summary>Independent of the protocol's own comparison, which may have a planted bug.</summary>
    public static bool IsLater(ClientAttempt attempt, ClientAttempt other) =>
        (attempt.Client, attempt.Endpoint) == (other.Client, other.Endpoint) && attempt.Number > other.Number;

    /// <summary>Describes a connection that is open although its client has a later one. Returns null if there is none.</summary>
    public static string? OutdatedConnection(SimulatedCluster cluster) =>
        cluster
            .Running.SelectMany(node => node.Logins.Clients)
            .Where(client => client.IsAbandoned && !client.IsEnded)
            .Select(client => $"{client.Owner.Id} is open although its client has a later attempt")
            .FirstOrDefault();

    public override void LoggedIn(Client client, LoginClaim claim) => _attempts.Add(claim.Attempt);

    public override void LoginSuperseded(Client client)
    {
        if (!_attempts.Exists(attempt => IsLater(attempt, client.Login!.Id.Attempt)))
            throw Violation($"{client.Node} closed {client.Login}, which is the latest attempt of its client");
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.AllDiffs)
        {
            foreach (var change in diff.Events.Where(change => change.Presence.Attempt.Client != 0))
            {
                var (key, views) = (change.Presence.Key, batch.AllDiffs.Where(other => other.Topic == diff.Topic).ToList());
                var unchanged = before
                    .GetAllByKey(diff.Topic, key)
                    .Where(other => views.Count == 1 && other.IsInvisible != change.Presence.IsInvisible);
                var listed = views.SelectMany(view => view.After.GetByKey(key)).Concat(unchanged).ToList();
                if (listed.FirstOrDefault(one => listed.Any(other => IsLater(other.Attempt, one.Attempt))) is { } earlier)
                    throw Violation($"{node} lists {earlier} together with a later attempt");
            }
        }
    }
}
