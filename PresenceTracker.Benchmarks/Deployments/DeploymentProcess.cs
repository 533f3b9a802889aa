using System.Text.Json;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Runs a <see cref="Deployment"/> in a child process.</summary>
internal sealed class DeploymentProcess() : LoadProcess(CreateCommand())
{
    public const string Name = "deployment";

    public static async Task<DeploymentResult> MeasureAsync(DeploymentPlan plan)
    {
        await using var process = new DeploymentProcess();
        return await process.AskAsync<DeploymentResult>(JsonSerializer.Serialize(plan));
    }

    /// <summary>The entry point of the child.</summary>
    public static async Task ServeAsync()
    {
        await using var deployment = new Deployment(JsonSerializer.Deserialize<DeploymentPlan>(Console.ReadLine()!)!);
        Console.WriteLine(JsonSerializer.Serialize(await deployment.RunAsync()));
    }

    private static ProcessStartInfo CreateCommand()
    {
        // The run is too long to avoid garbage collections, so keep them short.
        var command = Command([Name], core: null);
        command.Environment["DOTNET_GCgen0size"] = "0x1000000";
        return command;
    }
}

/// <param name="Host">The Host's DLL; null for <see cref="DeployedApplication"/>.</param>
/// <param name="Replacements">How many of the servers are replaced.</param>
internal sealed record DeploymentPlan(string? Host, int Clients, int Replacements, int Servers);

internal sealed record Replacement(double Seconds, double LatencyMs, double CpuMsPerRejoin, double ClusterCpuMsPerRejoin);

internal sealed record Failover(double Seconds, double LatencyMs);

internal sealed record DeploymentResult(
    double CpuMsPerJoin,
    List<Replacement> Replacements,
    int ShownOffline,
    int ReportedGone,
    int MessagesReceived,
    int MessagesWrong,
    int Notices,
    Failover Failover
);
