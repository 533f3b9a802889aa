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
/// <param name="TimesAbsence">Whether to finally kill a Host whose clients do not return.</param>
internal sealed record DeploymentPlan(string? Host, int Clients, int Replacements, int Servers, bool TimesAbsence);

internal sealed record Replacement(double Seconds, double LatencyMs, double CpuMsPerRejoin);

internal sealed record Absences(int ShownOffline, int ReportedGone);

internal sealed record Failover(double Seconds, double LatencyMs, Absences Absences);

/// <param name="Wrong">The messages that a listener received twice, or lost without a notice.</param>
internal sealed record MessageCounts(int Received, int Lost, int Wrong, int Notices);

internal sealed record DeploymentResult(
    double CpuMsPerJoin,
    List<Replacement> Replacements,
    Absences Absences,
    MessageCounts Messages,
    Failover Failover,
    double AbsenceSeconds
);
