namespace PresenceTracker.Tests.Cluster;

/// <summary>CPU saturation must not be mistaken for a node failure.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class CpuSaturationTests(ITestOutputHelper output) : SeveralNodesTest(Count, "akka.loglevel = WARNING", usesSockets: true)
{
    private const int Count = 10;
    private const string Topic = "nodes";

    private static readonly TimeSpan LoadDuration = TimeSpan.FromMinutes(LongTests.IsSoak ? 10 : 1);

    [Fact]
    public async Task No_node_is_marked_down_while_every_core_is_busy()
    {
        await Task.WhenAll(
            Nodes.Select(node => node.Tracker.TrackAsync(Topic, node.Tracker.Self.Address, Owner.Lease(TimeSpan.FromHours(1))))
        );
        await Expect.UntilAsync(
            () => Nodes.All(node => node.Tracker.Count(Topic).Keys == Count),
            "each node to list all",
            () => string.Join(", ", Nodes.Select(node => node.Tracker.Count(Topic)))
        );
        var subscriptions = await Task.WhenAll(Nodes.Select(node => CheckedSubscription.SubscribeAsync(node.Tracker, Topic)));
        var used = Environment.CpuUsage.TotalTime;
        var began = Stopwatch.GetTimestamp();

        // Use a dedicated thread, because the nodes need the thread pool to receive messages.
        var (samples, suspected) = await Task.Factory.StartNew(SaturateCpuAndSample, TaskCreationOptions.LongRunning);
        var cores = (Environment.CpuUsage.TotalTime - used) / Stopwatch.GetElapsedTime(began);

        Figures.Print(
            output,
            $"CPU saturation: {Count} nodes for {LoadDuration} in a process that used {cores:F2} of {Environment.ProcessorCount} cores: "
                + $"{suspected} of {samples} samples saw a suspect"
        );
        Assert.True(samples > 0);
        foreach (var (node, subscription) in Nodes.Zip(subscriptions))
        {
            // If a node had been marked down even briefly, subscribers would have seen its presence leave.
            Assert.DoesNotContain(subscription.Events, seen => seen.Kind == "Left");
            Assert.Equal(Count, node.Tracker.Count(Topic).Keys);
            await subscription.DisposeAsync();
        }
    }

    /// <summary>Runs two spinning threads per core, at normal priority.</summary>
    /// <returns>The number of samples, and how many of them found a suspected node.</returns>
    private (int Samples, int Suspected) SaturateCpuAndSample()
    {
        using var stop = new ManualResetEventSlim();
        var burning = Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(_ => new Thread(() => Burn(stop))).ToList();
        burning.ForEach(thread => thread.Start());
        try
        {
            var began = Stopwatch.GetTimestamp();
            var (samples, suspected) = (0, 0);
            while (Stopwatch.GetElapsedTime(began) < LoadDuration && !stop.Wait(TimeSpan.FromMilliseconds(100)))
            {
                samples++;
                suspected += Nodes.Any(node => node.Tracker.Nodes.Any(seen => seen.State != NodeState.Up)) ? 1 : 0;
            }

            return (samples, suspected);
        }
        finally
        {
            stop.Set();
            burning.ForEach(thread => thread.Join());
        }
    }

    private static void Burn(ManualResetEventSlim stop)
    {
        while (!stop.IsSet)
        {
            Thread.SpinWait(10_000);
        }
    }
}
