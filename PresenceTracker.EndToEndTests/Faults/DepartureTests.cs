namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>One of three processes is killed, restarted or stopped gracefully.</summary>
public sealed class DepartureTests(ITestOutputHelper output)
{
    private const string Topic = "room:1";
    private static readonly int Kills = LongTests.IsSoak ? 30 : 3;
    private static readonly string[] Users = ["alice", "bob", "carol"];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task Presences_of_a_killed_process_leave_with_NodeDown()
    {
        var times = new List<TimeSpan>();
        for (var kill = 0; kill < Kills; kill++)
        {
            times.Add(await KillAsync());
        }

        Figures.Print(
            output,
            $"kill -9, {Kills} times: gone after {times.Average(took => took.TotalSeconds):F1} s on average and "
                + $"{times.Max().TotalSeconds:F1} s at worst"
        );
    }

    [Fact]
    public async Task Old_presences_never_reappear_when_a_killed_process_is_restarted_at_once()
    {
        await using var cluster = await StartAsync();
        var others = cluster.Nodes.Skip(1).ToArray();
        var restartedAt = Stopwatch.GetTimestamp();
        var next = await cluster.RestartAsync(cluster.Nodes[0]);
        await cluster.ReadyAsync();
        var took = Stopwatch.GetElapsedTime(restartedAt, Stopwatch.GetTimestamp());
        await next.AskAsync(it => it.Track(Topic, "dave", "{}"));
        await Task.WhenAll(others.Select(node => node.AskAsync(it => it.AwaitEvent(Topic, "Joined", "dave"))));

        await cluster.WaitForEqualListsAsync([Topic], WaitTimeout);

        Figures.Print(output, $"restart at once: the new incarnation is ready, and the old one removed, after {took.TotalSeconds:F1} s");
        Assert.All(await WaitForLeavesAsync(others), seen => Assert.Equal("NodeDown", seen.Reason));
        foreach (var node in cluster.Nodes)
        {
            var listed = await node.AskAsync(it => it.List(Topic));
            Assert.Equal(["dave"], listed.Select(presence => presence.Key));
        }

        // Each user joined once and left once, so none reappeared even briefly.
        foreach (var node in others)
        {
            var events = await node.AskAsync(it => it.Events());
            Assert.All(Users, user => Assert.Equal(["Joined", "Left"], events.Where(seen => seen.Key == user).Select(seen => seen.Kind)));
        }

        await ProcessCluster.AssertDiffsMatchListsAsync(others);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task Presences_leave_with_NodeLeft_after_SIGTERM()
    {
        await using var cluster = await StartAsync();
        var askedAt = Stopwatch.GetTimestamp();
        cluster.Nodes[0].Terminate();

        var gone = await WaitForLeavesAsync([cluster.Nodes[1], cluster.Nodes[2]]);

        Assert.All(gone, seen => Assert.Equal("NodeLeft", seen.Reason));
        var took = Stopwatch.GetElapsedTime(askedAt, gone.Max(seen => seen.At));
        Figures.Print(output, $"SIGTERM: gone after {took.TotalMilliseconds:F0} ms");
        await cluster.Nodes[0].AssertCleanExitAsync();
        await ProcessCluster.AssertDiffsMatchListsAsync(cluster.Nodes.Skip(1));
    }

    /// <returns>The time from the kill until both survivors have reported all leaves.</returns>
    private static async Task<TimeSpan> KillAsync()
    {
        await using var cluster = await StartAsync();
        var killedAt = Stopwatch.GetTimestamp();
        await cluster.Nodes[0].KillAsync();
        var gone = await WaitForLeavesAsync(cluster.Nodes.Skip(1));
        Assert.All(gone, seen => Assert.Equal("NodeDown", seen.Reason));
        await ProcessCluster.AssertDiffsMatchListsAsync(cluster.Nodes.Skip(1));
        return Stopwatch.GetElapsedTime(killedAt, gone.Max(seen => seen.At));
    }

    /// <summary>Starts three processes, tracks the users on the first, and waits until the others have reported the joins.</summary>
    private static async Task<ProcessCluster> StartAsync()
    {
        var cluster = await ProcessCluster.StartAsync(3);
        var others = cluster.Nodes.Skip(1).ToArray();
        await Task.WhenAll(others.Select(node => node.AskAsync(it => it.Subscribe(Topic))));
        foreach (var user in Users)
        {
            await cluster.Nodes[0].AskAsync(it => it.Track(Topic, user, "{}"));
            await Task.WhenAll(others.Select(node => node.AskAsync(it => it.AwaitEvent(Topic, "Joined", user))));
        }

        return cluster;
    }

    private static async Task<NodeReply.SeenEvent[]> WaitForLeavesAsync(IEnumerable<NodeProcess> nodes) =>
        await Task.WhenAll(
            from node in nodes
            from user in Users
            select node.AskAsync(it => it.AwaitEvent(Topic, "Left", user), WaitTimeout)
        );
}
