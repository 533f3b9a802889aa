namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>Runs the example of the Akka.NET guide as two processes, for each way to start the tracker.</summary>
public sealed class TwoProcessesTests
{
    private const string Clustering = "    .WithClustering(new ClusterOptions { SeedNodes = [$\"akka.tcp://chat@127.0.0.1:{seed}\"] })\n";
    private const string Tracker = ".WithPresenceTracker()";

    [Fact]
    public Task Two_Akka_Cluster_members_list_both_users() => AssertBothNodesListBothUsersAsync();

    [Fact]
    public Task Two_nodes_with_only_remoting_and_a_seed_list_both_users() =>
        AssertBothNodesListBothUsersAsync(
            (Clustering, ""),
            (Tracker, ".WithPresenceTracker(presence => presence.Seeds.Add($\"127.0.0.1:{seed}\"))")
        );

    [Theory]
    [InlineData(".WithExtension<PresenceTrackerExtensionProvider>()")]
    [InlineData(
        ".AddHocon(\"akka.extensions = [\\\"PresenceTracker.PresenceTrackerExtensionProvider, PresenceTracker\\\"]\", HoconAddMode.Prepend)"
    )]
    public Task Two_nodes_that_load_only_the_extension_list_both_users(string extension) =>
        AssertBothNodesListBothUsersAsync((Tracker, extension));

    [Fact]
    public async Task The_example_in_the_package_README_lists_the_tracked_user()
    {
        using var program = new CompiledProgram(CompiledProgram.SourceIn("PresenceTracker.AkkaHosting", "README.md"));
        await using var process = program.Start();

        await process.PrintsAsync("^alice$");
        await process.AssertCleanExitAsync();
    }

    private static async Task AssertBothNodesListBothUsersAsync(params (string Old, string New)[] replaced)
    {
        var source = CompiledProgram.SourceIn("docs", "guides", "akka-net.md");
        foreach (var (old, with) in replaced.Append(("await host.WaitForShutdownAsync();", PrintChanges)))
        {
            Assert.Contains(old, source, StringComparison.Ordinal);
            source = source.Replace(old, with, StringComparison.Ordinal);
        }

        using var program = new CompiledProgram(source);
        var (first, second) = (FreePorts.Take(), FreePorts.Take());
        await using var a = program.Start("--port", $"{first}", "--seed", $"{first}");
        await a.PrintsAsync($"^In the lobby: user-{first}$");
        await using var b = program.Start("--port", $"{second}", "--seed", $"{first}");
        string[] both = [.. new[] { $"user-{first}", $"user-{second}" }.Order(StringComparer.Ordinal)];

        await b.PrintsAsync($"^In the lobby: {string.Join(", ", both)}$");
        await a.PrintsAsync($"^Now: {string.Join(", ", both)}$");
        b.Terminate();
        await b.AssertCleanExitAsync();
        await a.PrintsAsync($"^Now: user-{first}$");
    }

    // The example prints the list only at startup. This code prints it after each change.
    private const string PrintChanges = """
        await using var lobby = await tracker.SubscribeAsync("lobby");
        try { await foreach (var diff in lobby.Diffs()) Console.WriteLine($"Now: {string.Join(", ", diff.After.Keys)}"); }
        catch (PresenceTracker.Errors.TrackerStoppedException) { }
        await host.WaitForShutdownAsync();
        """;
}
