namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Publishes the Host with ReadyToRun, as in the container image.</summary>
internal static class PublishedHost
{
    private static readonly Lazy<Task<string>> Published = new(PublishAsync);

    /// <summary>Returns the path of the Host's DLL. The first call publishes it.</summary>
    public static Task<string> ProgramAsync() => Published.Value;

    private static string RepositoryRoot()
    {
        var root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "PresenceTracker.sln")))
        {
            root = Path.GetDirectoryName(root) ?? throw new DirectoryNotFoundException("Run the benchmark from a clone of the repository.");
        }

        return root;
    }

    private static async Task<string> PublishAsync()
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "host");
        using var publish = Process.Start(
            "dotnet",
            [
                "publish",
                Path.Combine(RepositoryRoot(), "PresenceTracker.Host"),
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
            ? Path.Combine(folder, "PresenceTracker.Host.dll")
            : throw new InvalidOperationException("Failed to publish the Host.");
    }
}
