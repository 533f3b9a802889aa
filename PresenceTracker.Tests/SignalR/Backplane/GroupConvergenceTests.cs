namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>
/// Four nodes, including the connection's own, change a connection's groups in sequential calls. Partitions last up to hours. Changes are
/// delayed, duplicated and reordered, and a node that has just reconnected misses them. In the end, the connection must be in exactly the
/// groups whose last call was an add.
/// </summary>
/// <remarks>Each change has a timestamp (its stamp), and the connection's node keeps the latest change of each group.</remarks>
public sealed class GroupConvergenceTests
{
    private const string Connection = "c1";
    private const long Second = TimeSpan.TicksPerSecond;

    [Theory]
    [InlineData(true, Second / 2)]
    [InlineData(false, 3_600 * Second)]
    public void Group_membership_converges_to_the_last_call(bool hasPartitions, long skewMax)
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var wrong = Run(seed, hasPartitions, skewMax, ignoresStamps: false);
            Assert.True(wrong.Count == 0, $"Run({seed}, {hasPartitions}, {skewMax}, false) is wrong about {string.Join(", ", wrong)}");
        }
    }

    [Fact]
    public void The_checker_finds_a_node_that_applies_changes_in_their_order_of_arrival() =>
        Assert.Contains(Enumerable.Range(0, 20), seed => Run(seed, hasPartitions: true, skewMax: 1, ignoresStamps: true).Count > 0);

    [Fact]
    public void A_late_add_loses_against_a_removal_that_the_connection_has_forgotten()
    {
        var groups = new ConnectionGroups();
        groups.TryApply("kept", isRemoval: false, stamp: 1);
        groups.TryApply("private", isRemoval: true, stamp: 10);
        for (var n = 0; n < ConnectionGroups.RemovalsMax; n++)
            groups.Apply($"tile {n}", isRemoval: true, now: 20);

        Assert.False(groups.TryApply("private", isRemoval: false, stamp: 5));
        Assert.True(groups.TryApply("kept", isRemoval: true, stamp: 2));
        Assert.Empty(groups.Groups);
    }

    [Fact]
    public void Pending_changes_are_bounded_and_end_only_when_no_node_is_missing()
    {
        var pending = new PendingGroupChanges(bytesMax: 10_000);
        var now = default(MonotonicTime);
        var kept = Enumerable
            .Range(0, 100)
            .Count(n => pending.NotFound(new(Connection, $"{n}", IsRemoval: false, Stamp: 1), now, isNodeMissing: true));
        Assert.InRange(kept, 40, 50);
        Assert.True(pending.NotFound(new(Connection, "0", IsRemoval: true, Stamp: 2), now, isNodeMissing: true));

        pending.Tick(now += TimeSpan.FromHours(1), isNodeMissing: true);
        Assert.InRange(pending.Bytes, 9_000, 10_000);

        pending.NodeReturned(now);
        Assert.Equal(5, Enumerable.Range(0, 400).Count(second => pending.Tick(now + TimeSpan.FromSeconds(second), false).Count == kept));
        Assert.True(
            pending.NotFound(new(Connection, "ended", IsRemoval: false, Stamp: 3), now + TimeSpan.FromSeconds(400), isNodeMissing: false)
        );
        Assert.Equal(0, pending.Bytes);
    }

    /// <returns>The groups whose final membership contradicts their last call.</returns>
    private static List<string> Run(int seed, bool hasPartitions, long skewMax, bool ignoresStamps)
    {
        var random = new Random(seed);
        var owner = new ConnectionGroups();
        var nodes = Enumerable.Range(0, 3).Select(_ => new PendingGroupChanges(bytesMax: 1_000_000)).ToArray();
        var skews = Enumerable.Range(0, 4).Select(_ => random.NextInt64(skewMax)).ToArray();
        var (isReachable, now, respondsAt) = (true, new MonotonicTime(Second), default(MonotonicTime));
        var lastCalls = new SortedDictionary<string, bool>(StringComparer.Ordinal);
        List<(PendingGroupChanges From, StampedGroupChange Change)> inFlight = [];
        for (var step = 0; step < 60; step++)
        {
            if (hasPartitions && random.Next(8) == 0)
                SetReachable(!isReachable);
            Advance(TimeSpan.FromSeconds(!isReachable && random.Next(10) == 0 ? 3_600 : 1));
            var (caller, group, isRemoval) = (random.Next(4), $"g{random.Next(5)}", random.Next(2) == 0);
            if (caller == nodes.Length)
                owner.Apply(group, isRemoval, now.Ticks + skews[caller]);
            else
                Call(nodes[caller], group, isRemoval, now.Ticks + skews[caller]);
            lastCalls[group] = !isRemoval;
        }

        SetReachable(true);
        for (var second = 0; second < 60 || inFlight.Count > 0; second++)
            Advance(TimeSpan.FromSeconds(1));
        Assert.All(nodes, node => Assert.Equal(0, node.Bytes));
        return [.. lastCalls.Where(call => owner.Contains(call.Key) != call.Value).Select(call => call.Key)];

        void Call(PendingGroupChanges node, string group, bool isRemoval, long clock)
        {
            var conflictingStamp = 0L;
            do
            {
                var change = node.Stamp(Connection, group, isRemoval, clock, conflictingStamp);
                if (random.Next(4) == 0)
                    inFlight.Add((node, change));
                if (Responds())
                    conflictingStamp = Deliver(node, change);
                else
                    Assert.True(node.NotFound(change, now, !isReachable));
            } while (conflictingStamp != 0);
        }

        bool Responds() => isReachable && now >= respondsAt;

        void SetReachable(bool value)
        {
            (isReachable, respondsAt) = (value, now + TimeSpan.FromSeconds(random.Next(5)));
            if (value)
                Array.ForEach(nodes, node => node.NodeReturned(now));
            else
                Array.ForEach(nodes, node => node.NodeLost(now));
        }

        void Advance(TimeSpan time)
        {
            now += time;
            foreach (var node in nodes)
            {
                inFlight.AddRange(node.Tick(now, !isReachable).Where(_ => Responds()).Select(change => (node, change)));
            }

            while (Responds() && inFlight.Count > 0 && random.Next(4) > 0)
            {
                var index = random.Next(inFlight.Count);
                Deliver(inFlight[index].From, inFlight[index].Change);
                if (random.Next(5) > 0)
                    inFlight.RemoveAt(index);
            }
        }

        long Deliver(PendingGroupChanges from, StampedGroupChange change)
        {
            from.Confirm(change);
            if (ignoresStamps)
                owner.Apply(change.Group, change.IsRemoval, now.Ticks);
            return ignoresStamps || owner.TryApply(change.Group, change.IsRemoval, change.Stamp) ? 0 : owner.StampOf(change.Group);
        }
    }
}
