namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a login is newer than every login that its node lists, and that a session is replaced only if enough newer ones were open
/// at the same time. <see cref="Convergence"/> checks that no account stays above its limit.
/// </summary>
internal sealed class LoginChecker : Checker
{
    private readonly List<(Client Client, MonotonicTime BeganAt)> _sessions = [];
    private readonly SortedDictionary<ulong, MonotonicTime> _processEndedAt = [];

    public override string Rule => "the newest sessions of an account survive";

    /// <summary>Describes an account that has more sessions than its limit. Returns null if there is none.</summary>
    public static string? ExceededLimit(SimulatedCluster cluster) =>
        (
            from client in cluster.Running.SelectMany(node => node.Logins.Clients)
            where client.IsTracked && !client.IsEnded
            group client by client.Login!.Key into sessions
            where sessions.Count() > sessions.First().Login!.SessionsMax
            select $"{sessions.Key} has too many sessions: {string.Join(", ", sessions.Select(client => client.Owner.Id))}"
        ).FirstOrDefault();

    public override void Ended(SimulatedNode node) => _processEndedAt[node.ProcessId] = node.Cluster.Events.Now;

    public override void LoggedIn(Client client)
    {
        var login = client.Login!;
        if (client.Node.Logins.PresencesOf(login.Key).FirstOrDefault(listed => listed.LoginStamp >= login.Id.Stamp) is { } earlier)
            throw Violation($"{login} on {client.Node} is not newer than {earlier}, which that node lists");

        _sessions.Add((client, client.Node.Cluster.Events.Now));
    }

    public override void LoginReplaced(Client client)
    {
        var login = client.Login!;
        var beganAt = _sessions.Find(session => session.Client == client).BeganAt;
        var newer = _sessions.FindAll(session => session.Client.Login!.Key == login.Key && session.Client.Login.Id.IsNewerThan(login.Id));

        // The number of open sessions rises only when one begins.
        var peak = newer
            .Select(session => session.BeganAt)
            .Append(beganAt)
            .Where(time => time >= beganAt && !HasEndedBefore(client, time))
            .Max(time => newer.Count(session => session.BeganAt <= time && !HasEndedBefore(session.Client, time)));
        if (peak < login.SessionsMax)
            throw Violation($"{client.Node} replaced {login}, although at most {peak} newer sessions were open together with it");
    }

    private bool HasEndedBefore(Client client, MonotonicTime time) =>
        client.EndedAt < time || (_processEndedAt.TryGetValue(client.Node.ProcessId, out var endedAt) && endedAt < time);
}
