using PresenceTracker.Benchmarks.Deployments;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Replaces every server of a busy cluster, and measures what its users notice.</summary>
/// <param name="host">The Host's DLL; null to publish it.</param>
/// <param name="baselineHost">The DLL of the 0.4.0 Host; null for no comparison.</param>
internal sealed class DeployScenario(bool isApplication, int clients, int servers, string? host = null, string? baselineHost = null)
    : Scenario
{
    public const int HostClientsDefault = 15_000;
    public const int ApplicationClientsDefault = 3_000;

    public override string Name => isApplication ? "deploy-app" : "deploy";

    public override string Title => isApplication ? "Rolling deployment of an application" : "Rolling deployment";

    public override string Method =>
        isApplication
            ? "As above, but without webhooks, and the servers are an ASP.NET Core application whose authorizer takes "
                + $"{SlowAuthorizer.QueryMilliseconds} ms. It has the "
                + "[recommended settings](../operations/deployment.md#publish-your-application), except ReadyToRun."
            : $"Three Hosts with default options and a webhook serve clients that are each in {Crowd.RoomsPerClient} rooms of "
                + $"{Crowd.RoomSize}. One member of each room is our .NET client, which reports who goes offline. The others are minimal "
                + "SignalR and Phoenix clients with the retry delays of those libraries. For each Host in turn, a new one starts, and the "
                + "old one gets SIGTERM. The balancer polls readiness once a second and picks the Host with the fewest clients, so all "
                + "move to the new one. It copies no bytes: clients connect directly, ours after a redirect. Latency is the time from an "
                + $"update to its own diff, in the worst replacement. {ProbeProcess.ClientsPerServer} more clients of each Host measure it "
                + $"from a separate process, with {ProbeProcess.UpdatesPerSecond} updates per second in all. "
                + $"{Crowd.Listeners} of our clients "
                + "receive up to 10 numbered messages per second until the kill. They connect first, so a drain moves them first. "
                + "CPU time per rejoin covers the whole first "
                + "replacement, including the work for connected clients. `--clients` "
                + "and `--servers` set the size. `--baseline-host` names a ReadyToRun build of the 0.4.0 Host, "
                + "of which only one is replaced.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var program = isApplication ? null : host ?? await PublishedHost.ProgramAsync();
        progress("with this release");
        var ours = await DeploymentProcess.MeasureAsync(new(program, clients, Replacements: servers, servers));
        DeploymentResult? baseline = null;
        if (baselineHost is null)
            progress("skips the comparison with 0.4.0 and its CPU target, which need deploy with --baseline-host");
        else
        {
            progress("with 0.4.0");
            baseline = await DeploymentProcess.MeasureAsync(new(baselineHost, clients, Replacements: 1, servers));
        }

        ScenarioLine[] webhook = isApplication ? [] : [Line("users reported to the webhook as gone", "", run => run.ReportedGone, 0)];
        return
        [
            Line($"users shown offline, of {clients:n0}", "", run => run.ShownOffline, 0),
            .. webhook,
            Line("messages missed without a notice, or received twice", "", run => run.MessagesWrong, 0),
            Line("messages received", "", run => run.MessagesReceived),
            Line("notices of missed messages", "", run => run.Notices),
            Line("p99 latency of clients that are not moving", " ms", run => run.Replacements.Max(each => each.LatencyMs), 250),
            Line("p99 latency after kill -9 of a server", " ms", run => run.Failover.LatencyMs, 1_000),
            Line("SIGTERM until all clients have rejoined", " s", run => run.Replacements.Max(each => each.Seconds)),
            Line("kill -9 until all rooms are correct", " s", run => run.Failover.Seconds),
            Line("CPU time per first connection, on new servers", " ms", run => run.CpuMsPerJoin),
            Line("CPU time of all servers per rejoin", " ms", run => run.Replacements[0].ClusterCpuMsPerRejoin),
            Line("CPU time of the new server per rejoin", " ms", CpuPerRejoin) with
            {
                Targets = baseline is null ? [] : [Target.AtMost("of 0.4.0", CpuPerRejoin(ours) / CpuPerRejoin(baseline), 0.6)],
            },
        ];

        ScenarioLine Line(string what, string unit, Func<DeploymentResult, double> value, double? max = null) =>
            new(
                what,
                unit,
                value(ours),
                baseline is null ? [] : [new PeerValue("0.4.0", value(baseline))],
                max is { } limit ? [Target.AtMost(unit.Length == 0 ? "in all" : unit.Trim(), value(ours), limit)] : []
            );
    }

    private static double CpuPerRejoin(DeploymentResult run) => run.Replacements[0].CpuMsPerRejoin;
}
