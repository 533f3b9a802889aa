using PresenceTracker.Benchmarks.Deployments;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

internal enum DeployKind
{
    Large,
    Small,
    Application,
}

/// <summary>Replaces servers of a cluster, then kills one, and measures what its users notice.</summary>
/// <param name="host">The Host's DLL; null to publish it.</param>
internal sealed class DeployScenario(DeployKind kind, int clients, int servers, string? host = null) : Scenario
{
    public const int LargeClientsDefault = 15_000;
    public const int SmallClients = 30;
    public const int ApplicationClientsDefault = 3_000;

    /// <summary>Whether to replace every server instead of one.</summary>
    public bool ReplacesAll { get; init; } = true;

    public override string Name =>
        kind switch
        {
            DeployKind.Large => "deploy-large",
            DeployKind.Small => "deploy-small",
            _ => "deploy-app",
        };

    public override string PartOf => kind == DeployKind.Application ? Name : "deploy";

    public override string Title =>
        kind switch
        {
            DeployKind.Large => "Rolling deployment",
            DeployKind.Small => "Rolling deployment of a small site",
            _ => "Rolling deployment of an application",
        };

    public override string Method =>
        kind switch
        {
            DeployKind.Large => "Three standalone servers run with default options and a webhook. A new server starts, and an old one "
                + "gets SIGTERM. Then one server is killed. `--long` replaces all servers before the kill, and `--clients` and "
                + "`--servers` set the size.\n\n"
                + $"- **Clients.** Each is in {Crowd.RoomsPerClient} rooms of {Crowd.RoomSize}. One member of each room is our .NET "
                + "client, which reports who goes offline. The others are minimal SignalR and Phoenix clients with the retry delays of "
                + "those libraries.\n"
                + "- **Load balancer.** It polls readiness once a second, and picks the server with the fewest clients. It does not "
                + "proxy the traffic: clients connect directly, ours after a redirect.\n"
                + $"- **Latency** is the time from an update to its own diff. {ProbeProcess.ClientsPerServer} more clients of each "
                + $"server measure it from a separate process, with {ProbeProcess.UpdatesPerSecond} updates per second in total.\n"
                + $"- **Messages.** {Crowd.Listeners} of our clients receive up to 10 numbered messages per second until the kill.\n"
                + "- **CPU time per rejoin** covers the whole first replacement, including the work for connected clients.",
            DeployKind.Small =>
                $"As `deploy-large`, with {SmallClients} clients, half of them ours. Every server is replaced. At the end, one "
                    + "is killed whose clients never return.",
            _ => "As `deploy-large`, but without webhooks, and the servers are an ASP.NET Core application whose authorizer takes "
                + $"{SlowAuthorizer.QueryMilliseconds} ms. It has the "
                + "[recommended settings](../docs/operations/deployment.md#publish-your-application), except ReadyToRun.",
        };

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var (isSmall, isApplication) = (kind == DeployKind.Small, kind == DeployKind.Application);
        var program = isApplication ? null : host ?? await PublishedPrograms.HostAsync();
        var plan = new DeploymentPlan(program, clients, Replacements: ReplacesAll ? servers : 1, servers, TimesAbsence: isSmall);
        progress("deployment");
        var ours = await DeploymentProcess.MeasureAsync(plan);
        List<ScenarioLine> lines =
        [
            Line($"users shown offline, of {clients:n0}", "", run => run.Absences.ShownOffline, 0),
            Line("users reported to the webhook as gone", "", run => run.Absences.ReportedGone, 0),
            Line("messages received", "", run => run.Messages.Received),
            Line("messages lost", "", run => run.Messages.Lost, isSmall ? 0 : null),
            Line("messages lost without a notice, or received twice", "", run => run.Messages.Wrong, 0),
            Line("notices of missed messages", "", run => run.Messages.Notices),
            Line("SIGTERM until the server has exited and all have rejoined", " s", run => run.Replacements.Max(each => each.Seconds)),
            Line("kill -9: users shown offline", "", run => run.Failover.Absences.ShownOffline, 0),
            Line("kill -9: users reported to the webhook as gone", "", run => run.Failover.Absences.ReportedGone, 0),
            Line("kill -9: until all rooms are correct", " s", run => run.Failover.Seconds),
        ];
        if (isApplication)
            lines.RemoveAll(line => line.What.Contains("webhook", StringComparison.Ordinal));
        if (isSmall)
            return [.. lines, Line("kill -9: until users who do not return are gone", " s", run => run.AbsenceSeconds, 11)];

        return
        [
            .. lines,
            Line("kill -9: p99 latency of the other clients", " ms", run => run.Failover.LatencyMs),
            Line("p99 latency of the other clients in the worst replacement", " ms", run => run.Replacements.Max(each => each.LatencyMs)),
            Line("CPU time per first connection, on new servers", " ms", run => run.CpuMsPerJoin),
            Line("CPU time of all servers per rejoin", " ms", run => run.Replacements[0].CpuMsPerRejoin),
        ];

        ScenarioLine Line(string what, string unit, Func<DeploymentResult, double> value, double? max = null) =>
            new(
                what,
                unit,
                value(ours),
                [],
                max is { } limit ? [Target.AtMost(unit.Length == 0 ? "in all" : unit.Trim(), value(ours), limit)] : []
            );
    }
}
