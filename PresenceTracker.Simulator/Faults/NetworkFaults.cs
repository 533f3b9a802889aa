namespace PresenceTracker.Simulator.Faults;

/// <summary>Injects network partitions and link delays.</summary>
internal sealed class NetworkFaults(SimulatedCluster cluster, Prng prng)
{
    // The workload's presences are few and small. At these rates, catching up takes seconds.
    private const int BytesPerSecondMin = 2_000;
    private const int BytesPerSecondMax = 20_000;

    // A shorter partition would look like ordinary message loss.
    private static readonly TimeSpan PartitionMin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PartitionMax = TimeSpan.FromSeconds(14);

    // The time to notice a missing response, and for the suspicion to spread.
    private static readonly TimeSpan NoticedWithin = TimeSpan.FromSeconds(5);

    // The time until a node that several others suspect is marked down.
    private static readonly TimeSpan DownWithin = TimeSpan.FromSeconds(13);
    private static readonly TimeSpan ClogMax = TimeSpan.FromSeconds(6);

    /// <returns>False if the kind is not a network fault.</returns>
    public bool TryBegin(FaultKind kind)
    {
        switch (kind)
        {
            case FaultKind.Partition:
                Partition(kind, prng.Between(PartitionMin, PartitionMax), bothWays: true);
                return true;
            case FaultKind.LongPartition:
                // Half of these last until even an isolated node, whose suspicions are never confirmed, has removed all others. The shorter
                // ones are more likely to heal during the fault phase.
                var membership = cluster.Options.Membership;
                var downWithin = prng.Chance(0.5) ? DownWithin : NoticedWithin + membership.Swim.SuspicionMax(cluster.Options.Nodes);
                Partition(kind, downWithin + membership.RemovedAfter, bothWays: prng.Chance(0.8));
                return true;
            case FaultKind.AsymmetricPartition:
                Partition(kind, prng.Between(PartitionMin, PartitionMax), bothWays: false);
                return true;
            case FaultKind.Clog:
                var (from, to) = (prng.Next(cluster.Options.Nodes), prng.Next(cluster.Options.Nodes));
                cluster.Network.Hold(from, to, cluster.Events.Now + (ClogMax * prng.NextDouble()), kind);
                return true;
            case FaultKind.SwizzleClog:
                Swizzle();
                return true;
            case FaultKind.SlowLink:
                var slow = prng.Next(cluster.Options.Nodes);
                Throttle(Enumerable.Range(0, cluster.Options.Nodes).Select(other => (slow, other)));
                return true;
            default:
                return false;
        }
    }

    private void Partition(FaultKind kind, TimeSpan length, bool bothWays)
    {
        var slots = prng.Pick(Enumerable.Range(0, cluster.Options.Nodes), cluster.Options.Nodes);
        var size = prng.Chance(0.4) ? 1 : prng.Between(1, slots.Count - 1);
        var links = slots.Take(size).SelectMany(left => slots.Skip(size).Select(right => (left, right))).ToList();
        if (prng.Chance(0.25))
        {
            // A partial partition: some nodes still reach both sides.
            links = prng.Pick(links, prng.Between(1, links.Count));
        }

        if (bothWays)
        {
            links.AddRange(links.Select(link => (link.right, link.left)).ToList());
        }

        // A long partition is counted as such only if it lasts its full length.
        var countedAs = kind == FaultKind.LongPartition ? FaultKind.Partition : kind;
        links.ForEach(link => cluster.Network.Block(link.left, link.right, countedAs));
        cluster.Events.After(length, () =>
        {
            var hasLasted = links.Count(link => cluster.Network.Unblock(link.left, link.right, countedAs)) > 0;
            if (cluster.Options.Faults.Contains(FaultKind.SlowLink))
                Throttle(links);
            if (hasLasted && kind == FaultKind.LongPartition)
            {
                cluster.Coverage.Add(kind);
            }
        });
    }

    private void Throttle(IEnumerable<(int From, int To)> links)
    {
        var (bytesPerSecond, duration) = (prng.Between(BytesPerSecondMin, BytesPerSecondMax), prng.Between(PartitionMin, PartitionMax));
        foreach (var (from, to) in links)
            cluster.Network.Throttle(from, to, bytesPerSecond, duration);
    }

    // FoundationDB's swizzle-clogging: block the links of several nodes one by one, and unblock them in a different order.
    private void Swizzle()
    {
        var slots = prng.Pick(Enumerable.Range(0, cluster.Options.Nodes), prng.Between(1, cluster.Options.Nodes));
        var begin = cluster.Events.Now;
        foreach (var slot in slots)
        {
            begin += prng.Between(TimeSpan.Zero, TimeSpan.FromSeconds(1));
            var end = begin + (ClogMax * prng.NextDouble());
            cluster.Events.At(begin, () =>
            {
                for (var other = 0; other < cluster.Options.Nodes; other++)
                {
                    cluster.Network.Hold(slot, other, end, FaultKind.SwizzleClog);
                    cluster.Network.Hold(other, slot, end, FaultKind.SwizzleClog);
                }
            });
        }
    }
}
