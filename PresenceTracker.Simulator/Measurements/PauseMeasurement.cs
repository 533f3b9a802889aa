namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how a cluster reacts to a paused process.</summary>
/// <remarks>
/// Runs the membership cores of ten nodes with default options. One node is paused, including its timers, 100 times for each duration. On
/// resuming, it first handles the messages queued in its mailbox. <em>Down</em> means that another node hid its presences and showed them
/// again without a transfer. <em>Removed</em> means that they had to be transferred again.
/// </remarks>
internal sealed class PauseMeasurement()
    : Measurement(
        "pauses",
        "A process that pauses for 2, 8 and 30 s",
        "One of ten nodes is paused 100 times for each duration. *Down* means that its presences were hidden, and *removed* that "
            + "they had to be transferred again."
    )
{
    private const int Nodes = 10;
    private const int Pauses = 100;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);
    private static readonly int[] Lengths = [2, 8, 30];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var longestRecovery = 0.0;
        foreach (var seconds in Lengths)
        {
            var (downs, otherDowns, removed, recoverySeconds) = Measure(TimeSpan.FromSeconds(seconds));
            progress($"{seconds} s: {downs} times down");
            longestRecovery = Math.Max(longestRecovery, recoverySeconds.Max);
            figures.AddRange(
                new Figure($"pauses of {seconds} s: other nodes down", $"{otherDowns}", "0", "—", otherDowns == 0),
                new Figure($"pauses of {seconds} s: times removed", $"{removed}", "0", "—", removed == 0),
                new Figure(
                    $"pauses of {seconds} s: times down on others",
                    $"{downs}",
                    seconds == 2 ? "0" : "any",
                    "—",
                    seconds > 2 || downs == 0
                )
            );
        }

        return new MeasurementReport([.. figures])
        {
            Remarks = [$"After each pause, all nodes were up again within {Sample.Text(longestRecovery)} s."],
        };
    }

    private static (int Downs, int OtherDowns, int Removed, Sample RecoverySeconds) Measure(TimeSpan pause)
    {
        var cluster = new MeasuredCluster(seed: 11, Nodes, SwimOptions.Lan, isMembershipOnly: true);
        cluster.Advance(Settling);
        var (downs, otherDowns, removed) = (0, 0, 0);
        var recoverySeconds = new List<double>();
        for (var i = 0; i < Pauses; i++)
        {
            var paused = cluster.Prng.Pick(cluster.Nodes);
            cluster.Decided = (_, effect) =>
            {
                switch (effect)
                {
                    case MembershipEffect.NodeDown(var down) when down.Address == paused.Address:
                        downs++;
                        break;
                    case MembershipEffect.NodeDown:
                        otherDowns++;
                        break;
                    case MembershipEffect.NodeRemoved:
                        removed++;
                        break;
                }
            };
            paused.Pause();
            cluster.Advance(pause);
            paused.Resume();
            recoverySeconds.Add(cluster.AdvanceUntilAllUp(WaitTimeout).TotalSeconds);
            cluster.Advance(Settling + (Settling * cluster.Prng.NextDouble()));
        }

        return (downs, otherDowns, removed, new Sample(recoverySeconds));
    }
}
