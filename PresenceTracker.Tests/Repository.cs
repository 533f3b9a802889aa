namespace PresenceTracker.Tests;

/// <summary>The files of the repository that these tests were built from.</summary>
internal static class Repository
{
    private static readonly string[] Projects =
    [
        "PresenceTracker",
        "PresenceTracker.AkkaHosting",
        "PresenceTracker.Benchmarks",
        "PresenceTracker.Blazor",
        "PresenceTracker.Blazor.Client",
        "PresenceTracker.EndToEndTests",
        "PresenceTracker.Host",
        "PresenceTracker.PostgreSql",
        "PresenceTracker.Protocol",
        "PresenceTracker.Redis",
        "PresenceTracker.SignalR",
        "PresenceTracker.SignalR.Client",
        "PresenceTracker.Simulator",
        "PresenceTracker.Sqlite",
        "PresenceTracker.Tests",
        "samples",
    ];

    public static string Root { get; } = FindRoot();

    public static string Read(params string[] path) => File.ReadAllText(Path.Combine([Root, .. path]));

    /// <summary>Returns the C# files, relative to the root, excluding build output.</summary>
    public static IEnumerable<string> SourceFiles() =>
        from project in Projects
        from file in Directory.EnumerateFiles(Path.Combine(Root, project), "*.cs", SearchOption.AllDirectories)
        let path = Path.GetRelativePath(Root, file).Replace('\\', '/')
        where !path.Contains("/obj/", StringComparison.Ordinal) && !path.Contains("/bin/", StringComparison.Ordinal)
        orderby path
        select path;

    private static string FindRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "PresenceTracker.sln")))
        {
            folder = Path.GetDirectoryName(folder)!;
        }

        return folder;
    }
}
