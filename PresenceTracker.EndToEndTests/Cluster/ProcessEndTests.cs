namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>A console program with a node that receives SIGTERM and does not handle it.</summary>
public sealed class ProcessEndTests
{
    private const string Start = """
        using PresenceTracker;
        await using var node = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0, Seeds = { args[0] }, Hocon = "akka.loglevel = WARNING" });
        Console.WriteLine("ready");
        """;

    [Theory]
    [InlineData("await Task.Delay(Timeout.Infinite);", "")]
    [InlineData("await using var room = await node.Tracker.SubscribeAsync(\"room\"); await foreach (var diff in room.Diffs()) { }", "")]
    [InlineData("await node.Tracker.Stopped; Console.WriteLine(\"saved\");", "saved")]
    public async Task SIGTERM_makes_the_node_leave_and_the_program_exit_cleanly(string body, string printed)
    {
        await using var observer = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        using var program = new CompiledProgram($"{Start}\n{body}");
        await using var process = program.Start(observer.Tracker.Self.Address);
        await process.PrintsAsync("^ready$");
        Assert.Equal(2, observer.Tracker.Nodes.Count);

        process.Terminate();

        await Expect.UntilAsync(() => observer.Tracker.Nodes.Count == 1, "the node has left");
        var output = await process.ReadToEndAsync();
        await process.AssertCleanExitAsync();
        Assert.DoesNotContain("xception", output, StringComparison.Ordinal);

        // Ignore Akka.NET's log lines, which can follow the program's output.
        var programLines = output
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith('['));
        Assert.EndsWith(printed, string.Join('\n', programLines), StringComparison.Ordinal);
    }
}
