namespace PresenceTracker.Tests.Cluster;

/// <summary>Measures how quickly a change on one of three processes reaches the others.</summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class PropagationTests(ITestOutputHelper output)
{
    private const string Topic = "room:1";
    private const int Changes = 50;

    // The first changes are not timed, because they include JIT compilation.
    private const int WarmUp = 20;

    [Theory]
    [InlineData("", 15)]
    [InlineData("presence.gossip.interval = 10 s", 15)]
    [InlineData("presence.gossip.push-enabled = off", 250)]
    public async Task A_change_is_soon_seen_by_the_other_processes(string hocon, int medianMsMax)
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
        Assert.True(median <= TimeSpan.FromMilliseconds(medianMsMax), $"the median is {median}");
        if (medianMsMax == 15)
        {
            Assert.True(worst <= TimeSpan.FromMilliseconds(100), $"the worst is {worst}");
        }
    }
}
