namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>Counts the log entries, at Information level and above, in the five minutes after one of three nodes is killed.</summary>
public sealed class QuietLogTests(ITestOutputHelper output)
{
    private const int EntriesMax = 5;

    // The level prefixes of the Host's logger and of Akka.NET's.
    private static readonly string[] Levels = ["info:", "warn:", "fail:", "[INFO]", "[WARNING]", "[ERROR]"];

    private static readonly string[] RemotingSources =
    [
        "/system/endpointManager",
        "/system/transports",
        "TcpServerHandler",
        "TcpClientHandler",
    ];

    private static readonly TimeSpan ObservationTime = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task Survivors_log_only_a_few_entries_after_a_node_is_killed()
    {
        await using var hosts = await HostCluster.StartAsync(3);
        var port = FreePorts.TakeRange(3);
        var options = new AkkaProgramOptions(
            AkkaProgramKind.Remoting,
            port,
            port,
            HasTracker: true,
            $"presence.seeds = [\"127.0.0.1:{port}\"]"
        );
        await using var first = new AkkaProcess(options);
        await using var second = new AkkaProcess(options with { Port = port + 1 });
        await using var victim = new AkkaProcess(options with { Port = port + 2 });
        await Task.WhenAll(first.StartedAsync(), second.StartedAsync(), victim.StartedAsync());
        await Task.WhenAll(first.WaitForCountAsync(3), second.WaitForCountAsync(3));
        (string Name, Func<string> Log)[] survivors =
        [
            .. hosts.Hosts.Take(2).Select(host => (host.Name, (Func<string>)(() => host.Log))),
            .. new[] { first, second }.Select(application =>
                ($"an application at port {application.Port}", (Func<string>)(() => application.Log))
            ),
        ];
        var before = survivors.Select(survivor => EntriesOf(survivor.Log()).Length).ToArray();

        await Task.WhenAll(hosts.Hosts[2].KillAsync(), victim.KillAsync());
        using var timer = new PeriodicTimer(ObservationTime);
        await timer.WaitForNextTickAsync();

        foreach (var (index, survivor) in survivors.Index())
        {
            var entries = MergeDisconnect(EntriesOf(survivor.Log())[before[index]..]);
            Figures.Print(
                output,
                $"{survivor.Name} has logged {entries.Length} entries in {ObservationTime.TotalMinutes} minutes after a node was killed "
                    + $"(limit: {EntriesMax})"
            );
            Assert.True(entries.Length <= EntriesMax, $"{survivor.Name}:\n{string.Join('\n', entries)}");
        }
    }

    // Stack trace lines are not entries.
    private static string[] EntriesOf(string log) => [.. log.Split('\n').Where(line => ContainsAny(line, Levels))];

    // Akka.Remote logs a lost connection twice, and then each message and timer tick that was in flight, even without a tracker. Their
    // number depends on the machine's load, so they count as one. Once the node is down, every entry counts.
    private static string[] MergeDisconnect(string[] entries)
    {
        var down = Array.FindIndex(entries, entry => entry.Contains(" is down", StringComparison.Ordinal));
        Assert.True(down >= 0, $"No node was logged as down:\n{string.Join('\n', entries)}");
        var isRemoting = entries[..down].ToLookup(entry => ContainsAny(entry, RemotingSources));
        return [.. isRemoting[true].Take(1), .. isRemoting[false], .. entries[down..]];
    }

    private static bool ContainsAny(string line, string[] texts) => texts.Any(text => line.Contains(text, StringComparison.Ordinal));
}
