namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a login is newer than every login that its node lists, and that a session is replaced only if enough newer ones were open
/// at the same time. <see cref="Convergence"/> checks that no account stays above its limit. A reconnect must keep its place.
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
            where client.IsTracked && !client.IsEnded && client.Login!.SessionsMax > 0
            group client by client.Login!.Key into sessions
            where sessions.DistinctBy(DeviceOf).Count() > sessions.First().Login!.SessionsMax
            select $"{sessions.Key} has too many sessions: {string.Join(", ", sessions.Select(client => client.Owner.Id))}"
        ).FirstOrDefault();

    public override void Ended(SimulatedNode node) => _processEndedAt[node.ProcessId] = node.Cluster.Events.Now;

    public override void LoggedIn(Client client, LoginClaim claim)
    {
        var login = client.Login!;
        if (login.SessionsMax == 0)
            return;

        var stamps = _sessions
            .Where(other => DeviceOf(other.Client) == DeviceOf(client))
            .Select(other => other.Client.Login!.Id.Stamp)
            .ToList();
        if (stamps.Contains(claim.Stamp) && login.Id.Stamp > stamps.Max())
            throw Violation($"{login} on {client.Node} became newer by reconnecting");
        if (login.Id.Stamp >= ReconnectWorkload.ForgedStamp)
            throw Violation($"{login} on {client.Node} has a forged stamp");
        if (
            stamps.Count == 0
            && client.Node.Logins.PresencesOf(login.Key).FirstOrDefault(listed => listed.LoginStamp >= login.Id.Stamp) is { } earlier
        )
            throw Violation($"{login} on {client.Node} is not newer than {earlier}, which that node lists");

        _sessions.Add((client, client.Node.Cluster.Events.Now));
    }

    public override void LoginReplaced(Client client)
    {
        var login = client.Login!;
        var beganAt = _sessions.Find(session => session.Client == client).BeganAt;
        var newer = _sessions.FindAll(session => session.Client.Login!.Key == login.Key && session.Client.Login.Id.IsNewerThan(login.Id));
        newer.RemoveAll(session => DeviceOf(session.Client) == DeviceOf(client));

        // The number of open sessions rises only when one begins.
        var peak = newer
            .Select(session => session.BeganAt)
            .Append(beganAt)
            .Where(time => time >= beganAt && !HasEndedBefore(client, time))
            .Max(time =>
                newer
                    .Where(session => session.BeganAt <= time && !HasEndedBefore(session.Client, time))
                    .DistinctBy(session => DeviceOf(session.Client))
                    .Count()
            );
        if (peak < login.SessionsMax)
            throw Violation($"{client.Node} replaced {login}, although at most {peak} newer sessions were open together with it");
    }

    private static string DeviceOf(Client client) => client.Login!.Id.Attempt.Client is not 0 and var id ? $"{id}" : client.Owner.Id;

    private bool HasEndedBefore(Client client, MonotonicTime time) =>
        client.EndedAt < time || (_processEndedAt.TryGetValue(client.Node.ProcessId, out var endedAt) && endedAt < time);
}
