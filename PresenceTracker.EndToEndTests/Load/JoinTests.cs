namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A node joins a cluster that has many presences.</summary>
public sealed class JoinTests(ITestOutputHelper output)
{
    private const int Presences = 100_000;
    private const int PresencesPerTopic = 100;
    private const int ReadsMin = 50;

    private static readonly string[] Topics = [.. Enumerable.Range(0, Presences / PresencesPerTopic).Select(topic => $"room:{topic}")];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_joiner_is_ready_once_it_has_all_100000_presences_and_reads_elsewhere_continue()
    {
        await using var cluster = await ProcessCluster.StartAsync(2);
        await Task.WhenAll(
            cluster.Nodes.Select((node, index) => node.AskAsync(it => it.TrackMany(Topics, $"user-{index}", Presences / 2)))
        );
        await cluster.WaitForEqualListsAsync(Topics, WaitTimeout);
        var all = await cluster.Nodes[0].AskAsync(it => it.Digest(Topics));
        Assert.Equal(Presences, all.Presences);

        var others = cluster.Nodes.ToArray();
        var joiner = cluster.Launch(new NodeProcessOptions(Port: 0, [others[0].Address]));

        // Time only the reads during the synchronization, which starts when a node knows 3 nodes. Other reads would dilute the result.
        var began = await Task.WhenAll(others.Select(node => node.AskAsync(it => it.StartReading(Topics[0], 3))));
        await joiner.StartNodeAsync();
        var joined = joiner.AskAsync(it => it.DigestOnceReady(Topics), WaitTimeout);
        await joiner.AskAsync(it => it.AwaitReady(), WaitTimeout);
        var reads = await Task.WhenAll(others.Select(node => node.AskAsync(it => it.StopReading())));
        var ready = await joined;

        Figures.Print(
            output,
            $"join: ready with {ready.Digest.Presences} presences {Stopwatch.GetElapsedTime(began[0], ready.At).TotalSeconds:F2} s "
                + $"after its node "
                + $"was started; meanwhile reads of {PresencesPerTopic} elsewhere: {string.Join(" and ", reads.AsEnumerable())}"
        );
        Assert.Equal(all, ready.Digest);
        Assert.All(reads, read => Assert.True(read.Count >= ReadsMin, $"too few samples: {read}"));
    }
}
