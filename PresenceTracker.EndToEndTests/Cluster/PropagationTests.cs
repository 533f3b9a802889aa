namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>Measures how quickly a change on one of three processes reaches the others.</summary>
public sealed class PropagationTests(ITestOutputHelper output)
{
    private const string Topic = "room:1";
    private const int Changes = 50;

    // The first changes are not timed, because they include JIT compilation.
    private const int WarmUp = 20;

    [Theory]
    [InlineData("")]
    [InlineData("presence.gossip.push-enabled = off")]
    public async Task Every_change_reaches_the_other_processes(string hocon)
    {
        await using var cluster = await ProcessCluster.StartAsync(3, hocon);
        await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Subscribe(Topic))));
        for (var change = 0; change < WarmUp; change++)
        {
            await cluster.MeasurePropagationAsync(Topic, $"warm-{change}", writer: change % 3);
        }

        var times = new List<TimeSpan>();
        for (var change = 0; change < Changes; change++)
        {
            times.Add(await cluster.MeasurePropagationAsync(Topic, $"user-{change}", writer: change % 3));
        }

        times.Sort();
        var (median, worst) = (times[Changes / 2], times[^1]);
        Figures.Print(
            output,
            $"change seen by both others, {(hocon == "" ? "defaults" : hocon)}: "
                + $"median {median.TotalMilliseconds:F1} ms, worst {worst.TotalMilliseconds:F1} ms over {Changes}"
        );
        await ProcessCluster.AssertDiffsMatchListsAsync(cluster.Nodes);
    }
}
