namespace PresenceTracker.Benchmarks.Processes;

/// <summary>The clone that this program was built in.</summary>
internal static class Repository
{
    public static string Root
    {
        get
        {
            var root = AppContext.BaseDirectory;
            while (!File.Exists(Path.Combine(root, "PresenceTracker.sln")))
                root = Path.GetDirectoryName(root) ?? throw new CommandFailedException("Run the benchmark from a clone of the repository.");
            return root;
        }
    }

    /// <summary>Returns the ID of the commit that a tag, branch or abbreviation names.</summary>
    public static Task<string> ResolveAsync(string reference) =>
        GitAsync("rev-parse", "--verify", "--end-of-options", $"{reference}^{{commit}}");

    /// <summary>Returns the ID of the current commit, followed by <c>-dirty</c> if more than the documentation has changed since.</summary>
    public static async Task<string> DescribeAsync() =>
        await ResolveAsync("HEAD") + (await GitAsync("status", "--porcelain", "--", ".", ":!docs", ":!*.md") == "" ? "" : "-dirty");

    /// <returns>The command's output.</returns>
    public static async Task<string> GitAsync(params string[] arguments)
    {
        using var git = Process.Start(new ProcessStartInfo("git", arguments) { WorkingDirectory = Root, RedirectStandardOutput = true })!;
        var output = await git.StandardOutput.ReadToEndAsync();
        await git.WaitForExitAsync();
        return git.ExitCode == 0
            ? output.Trim()
            : throw new CommandFailedException($"'git {string.Join(' ', arguments)}' failed. Check that this clone has the commit.");
    }
}
