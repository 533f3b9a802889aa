namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the time from a node's failure until it is probed, suspected and marked down.</summary>
/// <remarks>
/// Runs the membership cores with default options (SWIM with Lifeguard, 1 s periods, α = 4, β = 6). Links have no loss, and a delay of 0.2
/// ms plus 0.3 ms on average. One random node at a time fails at a random moment, and is restarted later. <em>Killed</em> means that its
/// machine closes its connections and refuses new ones, as after kill −9. <em>Silent</em> means that nothing responds, as when the machine
/// is lost. As in the SWIM paper, the first probe is counted in periods from the first period in which the failed node could be probed.
/// <em>Confirmed</em> means that enough nodes reported a failed probe to reduce the suspicion timeout to its minimum. <em>Gone</em> means
/// that the node's presences are hidden, ignoring leave graces.
/// </remarks>
internal sealed class DetectionMeasurement()
    : Measurement(
        "detection",
        "Time to detect a failed node and remove its presences everywhere",
        "A *killed* node's connections close, and a *silent* node's do not. *Confirmed* means that the suspicion timeout has "
            + "reached its minimum. *Gone* ignores leave graces."
            + " Phoenix takes 13.5 to 31.5 s."
    )
{
    private const int DeathsPerCluster = 50;

    private static readonly SwimOptions Swim = SwimOptions.Lan;

    // Gives the nodes time to reshuffle their probe order.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);

    private static readonly Setting[] Settings =
    [
        new(3, 300, 8, 6.5),
        new(10, 300, 9, 7),
        new(50, 100, 12, 10),
        new(100, 100, null, null),
        new(3, 300, null, null, IsSilent: true),
        new(10, 400, null, null, IsSilent: true),
        new(50, 1_000, null, null, IsSilent: true),
        new(100, 400, null, null, IsSilent: true),
    ];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var rows = new List<ImmutableArray<string>>();
        var lines = new List<(Setting Setting, Sample Gone)>();
        foreach (var setting in Settings)
        {
            var deaths = Measure(setting);
            var gone = Of(deaths, death => death.GoneEverywhere);
            lines.Add((setting, gone));
            progress(
                $"{setting.Nodes} nodes, {setting.Kind}: gone everywhere after {Sample.Text(gone.Quantile(0.5))} s, p99 "
                    + $"{Sample.Text(gone.Quantile(0.99))} s"
            );
            string[] run = [$"{setting.Nodes}, {setting.Kind}", $"{deaths.Count:n0}"];
            rows.Add([.. run, "first suspicion", .. Of(deaths, death => death.Suspected).Cells()]);
            rows.Add([.. run, "confirmed", .. Of(deaths, death => death.Confirmed).Cells()]);
            rows.Add([.. run, "gone everywhere", .. gone.Cells()]);
            if (setting is { Nodes: 50, IsSilent: true })
            {
                figures.AddRange(FirstDetection(setting.Nodes, deaths));
            }

            if (setting.Target is { } target)
            {
                figures.Add(
                    new Figure(
                        $"one of {setting.Nodes} nodes {setting.Kind}, gone everywhere, p99",
                        $"{Sample.Text(gone.Quantile(0.99))} s",
                        $"≤ {target} s",
                        $"≈ {setting.Memberlist} s (memberlist)",
                        gone.Quantile(0.99) <= target
                    )
                );
            }
            else if (setting.IsSilent)
            {
                // In SWIM, 99% of failed nodes are probed within 5 periods, or 4 with three nodes. The suspicion starts one period later.
                var limit = (Swim.ProtocolPeriod * ((setting.Nodes == 3 ? 4 : 5) + 1)) + Swim.SuspicionMin(setting.Nodes);
                figures.Add(
                    new Figure(
                        $"one of {setting.Nodes} nodes silent, gone everywhere, p99",
                        $"{Sample.Text(gone.Quantile(0.99))} s",
                        $"≤ {Sample.Text(limit.TotalSeconds)} s",
                        "first probe within 4 or 5 periods (SWIM), suspicion, its shortest time",
                        gone.Quantile(0.99) <= limit.TotalSeconds
                    )
                    {
                        WhyMissed = "the target is the sum of the three, and leaves no time for the update to spread.",
                    }
                );
            }
        }

        return new MeasurementReport(
            [.. figures],
            new ResultTable("Seconds after a node fails", ["nodes", "deaths", "stage", "median", "p99", "max"], [.. rows])
        )
        {
            Plots =
            [
                new Plot(
                    "detection",
                    "From a node failure until its presences are gone everywhere",
                    new PlotAxis("nodes", IsLogarithmic: true),
                    new PlotAxis("seconds", IsLogarithmic: false),
                    [
                        Line("killed, p99", 1, isSilent: false, 0.99),
                        Line("killed, median", 0, isSilent: false, 0.5),
                        Line("silent, p99", 2, isSilent: true, 0.99),
                        new PlotLine("memberlist, computed", 3, IsReference: true, [(3, 6.5), (10, 7), (50, 10)]),
                    ]
                ),
            ],
        };

        PlotLine Line(string name, int colour, bool isSilent, double share) =>
            new(
                name,
                colour,
                IsReference: false,
                [
                    .. lines
                        .Where(line => line.Setting.IsSilent == isSilent)
                        .Select(line => ((double)line.Setting.Nodes, line.Gone.Quantile(share))),
                ]
            );
    }

    private static Figure[] FirstDetection(int nodes, List<Death> deaths)
    {
        var limit = (2 * nodes) - 1;
        var probed = new Sample(deaths.Select(death => Math.Ceiling(death.Probed / Swim.ProtocolPeriod)));
        var what = $"periods to the first probe of the failed node, {nodes} nodes";
        return
        [
            new($"{what}: mean", Sample.Text(probed.Mean), "≤ 1.6", "1.57 (SWIM)", probed.Mean <= 1.6),
            new($"{what}: p99", Sample.Text(probed.Quantile(0.99), 0), "≤ 5", "5 (SWIM)", probed.Quantile(0.99) <= 5),
            new($"{what}: max", Sample.Text(probed.Max, 0), $"≤ {limit}", $"{limit} (SWIM)", probed.Max <= limit),
        ];
    }

    private static List<Death> Measure(Setting setting)
    {
        var deaths = new List<Death>();
        for (var seed = 1UL; deaths.Count < setting.Deaths; seed++)
        {
            var cluster = new MeasuredCluster(seed, setting.Nodes, Swim, refusesConnections: !setting.IsSilent, isMembershipOnly: true);
            cluster.Advance(Settling);
            for (var i = 0; i < DeathsPerCluster && deaths.Count < setting.Deaths; i++)
            {
                var dying = cluster.Prng.Pick(cluster.Nodes);
                deaths.Add(Watch(cluster, dying, setting));
                cluster.Restart(dying);
                cluster.Advance(Settling * cluster.Prng.NextDouble());
                cluster.AdvanceUntilAllUp();
            }
        }

        return deaths;
    }

    private static Death Watch(MeasuredCluster cluster, SimulatedNode dying, Setting setting)
    {
        var died = cluster.Now;
        var dead = dying.Monitor.Self.Node;
        var accusersNeeded = Swim.ConfirmationsMax(setting.Nodes) + 1;
        var accusers = new SortedSet<string>(StringComparer.Ordinal);
        TimeSpan? probed = null;
        TimeSpan? suspected = null;
        TimeSpan? confirmed = null;
        cluster.Sent = (from, to, message) =>
        {
            var passed = cluster.Now - died;
            if (to == dead.Address && message is MembershipMessage.Ping)
            {
                probed ??= passed;
            }

            if (
                UpdatesIn(message).Any(update => update.Node == dead && update.Accuser == from.Address)
                && accusers.Add(from.Address)
                && accusers.Count == accusersNeeded
            )
            {
                confirmed = passed;
            }
        };
        cluster.Decided = (_, effect) =>
        {
            var passed = cluster.Now - died;
            if (effect is MembershipEffect.NodeSuspected(var suspect) && suspect == dead)
            {
                suspected ??= passed;
            }
        };
        var everywhere = cluster.Kill(dying, setting.IsSilent);
        return new Death(probed!.Value, suspected!.Value, confirmed ?? everywhere, everywhere);
    }

    private static ImmutableArray<MemberUpdate> UpdatesIn(MembershipMessage message) =>
        message switch
        {
            MembershipMessage.Ping ping => ping.Updates,
            MembershipMessage.Ack ack => ack.Updates,
            MembershipMessage.Announcement announcement => announcement.Updates,
            _ => [],
        };

    private static Sample Of(List<Death> deaths, Func<Death, TimeSpan> time) => new(deaths.Select(death => time(death).TotalSeconds));

    /// <summary>
    /// The time from a failure to each stage of its detection. A stage that was not observed gets the time of the last stage.
    /// </summary>
    private sealed record Death(TimeSpan Probed, TimeSpan Suspected, TimeSpan Confirmed, TimeSpan GoneEverywhere);

    /// <param name="Target">The target for the p99, in seconds.</param>
    /// <param name="Memberlist">The detection time of HashiCorp's memberlist, calculated from its defaults.</param>
    private sealed record Setting(int Nodes, int Deaths, double? Target, double? Memberlist, bool IsSilent = false)
    {
        public string Kind => IsSilent ? "silent" : "killed";
    }
}
