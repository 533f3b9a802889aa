using Akka.Event;

namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>The console output of a program without .NET logging when another node is killed.</summary>
public sealed class ConsoleLogTests
{
    private const string ApplicationMessage = "the application says so";

    [Fact]
    public async Task A_lost_node_is_logged_in_one_line()
    {
        await using var node = await PresenceNode.StartAsync(
            new PresenceTrackerOptions
            {
                NodePort = FreePorts.Take(),
                Hocon =
                    $"presence.membership.preset = local, akka.stdout-logger-class = \"{typeof(RecordingConsole).AssemblyQualifiedName}\"",
            }
        );
        var console = (RecordingConsole)node.System.Settings.StdoutLogger;
        using var program = new CompiledProgram(
            """
            using PresenceTracker;
            var options = new PresenceTrackerOptions { NodePort = int.Parse(args[1]), Seeds = { args[0] } };
            await using var node = await PresenceNode.StartAsync(options);
            Console.WriteLine("ready");
            await node.Tracker.Stopped;
            """
        );

        // The node keeps contacting the program's port after the kill, so no other test may receive it.
        await using var process = program.Start(node.Tracker.Self.Address, $"{FreePorts.Take()}");
        await process.PrintsAsync("^ready$");
        var lost = node.Tracker.Nodes.Single(other => other.Node != node.Tracker.Self).Node.Address;
        var before = console.Lines.Count;

        await process.KillAsync();
        await Expect.UntilAsync(() => console.Lines.Any(line => line.Contains("is down", StringComparison.Ordinal)), "the node is lost");

        // By the time Akka.Remote has accepted another connection, it has logged everything about the lost one.
        await using var next = await PresenceNode.StartAsync(
            new PresenceTrackerOptions { NodePort = 0, Seeds = { node.Tracker.Self.Address } }
        );
        node.System.Log.Error(new InvalidOperationException("with a stack trace"), ApplicationMessage);
        await Expect.UntilAsync(
            () => console.Lines.Any(line => line.Contains(ApplicationMessage, StringComparison.Ordinal)),
            "the application's own line is there"
        );

        var logged = console.Lines.Skip(before).Where(line => !line.Contains(next.Tracker.Self.Address, StringComparison.Ordinal)).ToList();
        Assert.Collection(
            logged,
            line =>
                Assert.EndsWith($"Node {lost} is down: it is not responding, so its presences are hidden", line, StringComparison.Ordinal),
            line => Assert.Contains("with a stack trace", line, StringComparison.Ordinal)
        );
    }
}

/// <summary>Records the console output of one actor system.</summary>
public sealed class RecordingConsole : MinimalLogger
{
    public ConcurrentQueue<string> Lines { get; } = [];

    protected override void Log(object message) => Lines.Enqueue($"{message}");
}
