using PresenceTracker.Tests.Data;

namespace PresenceTracker.Tests.Cluster;

/// <summary>Replays a year of activity in seven real chat rooms on three nodes.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class RoomsTests(ITestOutputHelper output) : SeveralNodesTest(count: 3, hocon: "", usesSockets: true)
{
    private static readonly Owner Owner = Owner.Lease(TimeSpan.FromHours(24));
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Every_node_lists_the_expected_users_after_each_day_of_the_trace()
    {
        Tracker[] nodes = [.. Nodes.Select(node => node.Tracker)];
        var subscriptions = await Task.WhenAll(
            from node in nodes
            from room in Rooms2014.Rooms
            select CheckedSubscription.SubscribeAsync(node, room)
        );
        var expected = new ExpectedRooms();
        var began = Stopwatch.GetTimestamp();
        var (events, days, convergenceTime) = (0, 0, TimeSpan.Zero);
        var operations = new ulong[nodes.Length];

        foreach (var day in Rooms2014.Days())
        {
            await ApplyAsync(nodes, day, operations);
            convergenceTime += await WaitForConvergenceAsync(nodes, operations);
            events += day.Count;
            days++;
            day.ForEach(expected.Apply);
            AssertLists(nodes, expected, day[0].Day);
            Assert.Empty(
                (await Task.WhenAll(subscriptions.Select(subscription => subscription.ErrorsAsync(WaitTimeout)))).SelectMany(errors =>
                    errors
                )
            );
        }

        var took = Stopwatch.GetElapsedTime(began);
        Figures.Print(
            output,
            $"rooms: {events} events of {days} days in {took.TotalSeconds:F1} s, {events / took.TotalSeconds:F0} events/s in all, "
                + $"{events / (took - convergenceTime).TotalSeconds:F0} without the waits for convergence; "
                + $"after a day's last event all are equal within {convergenceTime.TotalMilliseconds / days:F1} ms on average"
        );
        Assert.Equal((171_169, 365), (events, days));
        Assert.Equal([39, 366, 219, 48, 334, 39, 41], Rooms2014.Rooms.Select(room => A.Count(room).Keys));
        await Task.WhenAll(subscriptions.Select(subscription => subscription.DisposeAsync().AsTask()));
    }

    /// <summary>Applies a day's events. Each user always uses the same node, which keeps their events in order.</summary>
    /// <param name="operations">The number of changes that each node has made so far.</param>
    private static async Task ApplyAsync(Tracker[] nodes, IEnumerable<RoomEvent> day, ulong[] operations)
    {
        List<(int Node, Task<TrackResult> Result)> pending = [];
        foreach (var e in day)
        {
            if (e.Left is { } left)
            {
                pending.Add((NodeOf(left), nodes[NodeOf(left)].UntrackAsync(e.Room, left, Owner)));
            }

            if (e.Joined is { } joined)
            {
                pending.Add((NodeOf(joined), nodes[NodeOf(joined)].TrackAsync(e.Room, joined, Owner)));
            }
        }

        foreach (var (node, result) in pending)
        {
            // A duplicate join, or a leave of an absent user, is not a change.
            operations[node] += (await result).Status is TrackStatus.Tracked or TrackStatus.Untracked ? 1UL : 0;
        }

        int NodeOf(string user) => (int)(StableHash.Of(user) % (ulong)nodes.Length);
    }

    /// <summary>Waits until every node has applied every operation of every node.</summary>
    private static Task<TimeSpan> WaitForConvergenceAsync(Tracker[] nodes, ulong[] operations) =>
        Eventually.HoldsAsync($"{string.Join(' ', operations)} operations applied by all", WaitTimeout, () =>
        {
            var applied = nodes.Select(observer => nodes.Select(writer => AppliedBy(observer, writer.Self)).ToArray()).ToList();
            return Task.FromResult(
                applied.All(operations.SequenceEqual) ? null : string.Join("; ", applied.Select(observer => string.Join(' ', observer)))
            );
        });

    // Contexts holds, for each shard, how many of the writer's operations the observer has applied. The writer may still be unknown,
    // because two joining nodes can meet shortly after both are ready.
    private static ulong AppliedBy(Tracker observer, NodeId writer) =>
        observer.Nodes.Where(node => node.Node == writer).SelectMany(node => node.Contexts).Aggregate(0UL, (sum, context) => sum + context);

    private static void AssertLists(Tracker[] nodes, ExpectedRooms expected, int day)
    {
        foreach (var node in nodes)
        {
            foreach (var room in Rooms2014.Rooms)
            {
                var view = node.List(room);
                Assert.True(expected.UsersOf(room).SequenceEqual(view.Keys, StringComparer.Ordinal), $"day {day}, {room} on {node.Self}");
                Assert.Equal(view.KeyCount, view.MetaCount);
            }
        }
    }
}
