namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// In a quarter of the runs, devices with client IDs reconnect to two endpoints on random nodes. Their attempts arrive out of order, and
/// abandoned connections stay open until they time out. Three accounts have no limit, a limit of one session, and a limit of two.
/// </summary>
internal sealed class ReconnectWorkload(SimulatedCluster cluster)
{
    public const long ForgedStamp = long.MaxValue / 2;

    // An arbitrary number that gives this workload its own random sequence.
    private const ulong Salt = 0x636c69656e74;
    private const int Accounts = 3;
    private const int Devices = 6;
    private const int Attempts = 5;

    private static readonly TimeSpan AttemptIntervalMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan LeaveGrace = TimeSpan.FromSeconds(3);

    private readonly Prng _prng = new(cluster.Options.Seed ^ Salt);
    private readonly List<Client> _connections = [];

    public void Start()
    {
        if (!_prng.Chance(0.25))
            return;

        for (var device = 1UL; device <= Devices; device++)
        {
            var sentAt = cluster.Options.FaultPhaseDuration * _prng.NextDouble();
            for (var number = 1U; number <= Attempts; number++)
            {
                var attempt = new ClientAttempt(device, Endpoint: _prng.Chance(0.25) ? 1U : 0U, number);
                cluster.Events.After(sentAt + SometimesUpTo(StallMax), () => Connect(attempt));
                sentAt += SometimesUpTo(AttemptIntervalMax);
            }
        }
    }

    private TimeSpan SometimesUpTo(TimeSpan max) => _prng.Chance(0.5) ? max * _prng.NextDouble() : TimeSpan.Zero;

    private void Connect(ClientAttempt attempt)
    {
        var nodes = cluster.Running.Where(node => node.Shards.Count > 0 && !node.IsPaused).ToList();
        if (nodes.Count == 0 || cluster.Workload.IsStopped)
            return;

        var previous = _connections.FindLast(other => other.Login!.Id.Attempt.Client == attempt.Client);
        var stamp =
            _prng.Chance(0.1) ? ForgedStamp
            : _prng.Chance(0.2) ? 0
            : previous?.Login!.Id.Stamp ?? 0;
        var topic = $"topic{(_prng.Chance(0.8) ? 0 : _prng.Next(cluster.Options.Topics))}";
        var (sessionsMax, grace) = ((int)attempt.Client % Accounts, _prng.Chance(0.7) ? LeaveGrace : TimeSpan.Zero);
        _connections.Add(
            _prng.Pick(nodes).Logins.LogIn(topic, $"roaming{sessionsMax}", sessionsMax, grace, new LoginClaim(attempt, stamp))
        );
        _connections.FindAll(connection => !connection.IsAbandoned && HasLaterAttempt(connection)).ForEach(Abandon);
    }

    private bool HasLaterAttempt(Client connection) =>
        _connections.Exists(other => AttemptChecker.IsLater(other.Login!.Id.Attempt, connection.Login!.Id.Attempt));

    private void Abandon(Client connection)
    {
        connection.IsAbandoned = true;
        connection.Node.Schedule(TimeoutMax * _prng.NextDouble(), () =>
        {
            if (!connection.IsEnded && !connection.HasListedSuccessor)
                connection.End();
        });
    }
}
