namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Publishes programs with ReadyToRun, as in the container image.</summary>
internal static class PublishedPrograms
{
    private static readonly Lazy<Task<string>> Host = new(() => PublishAsync("PresenceTracker.Host"));
    private static readonly Lazy<Task<string>> Benchmarks = new(() => PublishAsync("PresenceTracker.Benchmarks"));

    /// <summary>Returns the path of the Host's DLL. The first call publishes it.</summary>
    public static Task<string> HostAsync() => Host.Value;

    /// <summary>Publishes this program, which contains the benchmarks' servers, and returns the path of its DLL.</summary>
    public static Task<string> BenchmarksAsync() => Benchmarks.Value;

    private static async Task<string> PublishAsync(string project)
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "published", project);
        using var publish = Process.Start(
            "dotnet",
            [
                "publish",
                Path.Combine(Repository.Root, project),
                "-c",
                "Release",
                "-p:PublishReadyToRun=true",
                "-o",
                folder,
                "-v",
                "q",
                "--nologo",
            ]
        );
        await publish.WaitForExitAsync();
        return publish.ExitCode == 0
            ? Path.Combine(folder, $"{project}.dll")
            : throw new InvalidOperationException($"Failed to publish {project}.");
    }
}
