namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Starts .NET child processes.</summary>
internal static class DotnetCommand
{
    /// <summary>The environment variable for how long an idle thread pool thread spins. The Host sets the limit to 0.</summary>
    public const string SpinLimit = "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit";

    /// <summary>The environment variable that, set to 0, makes a child sort names with ICU, as applications do.</summary>
    public const string InvariantGlobalization = "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT";

    /// <summary>Runs <c>dotnet</c> on this process's console, and returns its exit code.</summary>
    public static async Task<int> RunAsync(string[] arguments, CancellationToken cancellation)
    {
        using var process = Process.Start("dotnet", arguments);
        await using (cancellation.Register(() => process.Kill(entireProcessTree: true)))
            await process.WaitForExitAsync(CancellationToken.None);
        cancellation.ThrowIfCancellationRequested();
        return process.ExitCode;
    }

    /// <summary>Builds the command line of a process whose input and output are redirected.</summary>
    /// <param name="core">The only CPU core to run on; null for all. It is applied on Linux with at least two cores.</param>
    public static ProcessStartInfo Of(string[] arguments, int? core)
    {
        // The runtime chooses its garbage collector by the number of cores, so the affinity must be set before it starts.
        var start =
            core is not null && OperatingSystem.IsLinux() && Environment.ProcessorCount > 1
                ? new ProcessStartInfo("taskset", ["-c", $"{core}", "dotnet", .. arguments])
                : new ProcessStartInfo("dotnet", arguments);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        return start;
    }
}
