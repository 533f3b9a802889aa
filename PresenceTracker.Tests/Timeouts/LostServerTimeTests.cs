using Akka.TestKit.TestActors;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Lost servers" in docs/reference/timeouts.md, with three nodes.</summary>
public sealed class LostServerTimeTests : VirtualNodesTest
{
    [Fact]
    public async Task After_a_graceful_shutdown_actors_end_within_1_s_and_connections_after_3_s()
    {
        var leaving = Task.CompletedTask;

        var (withoutGrace, withGrace) = await LoseNodeAsync((node, _) => leaving = node.Tracker.LeaveAsync(), hasLease: false);

        Assert.InRange(withoutGrace, TimeSpan.Zero, Seconds(1));
        Assert.Equal(Seconds(3), withGrace);
        await Time.RunAsync(leaving);
    }

    [Fact]
    public async Task The_connections_of_a_killed_process_end_within_11_s_and_its_actors_3_s_sooner()
    {
        var (withoutGrace, withGrace) = await LoseNodeAsync((node, _) => InMemoryTransport.Of(node.Tracker).Shutdown());

        Assert.InRange(withGrace, TimeSpan.Zero, Seconds(11));
        Assert.Equal(withGrace - Seconds(3), withoutGrace);
    }

    [Fact]
    public async Task The_connections_of_a_lost_machine_end_within_12_s_and_its_actors_3_s_sooner()
    {
        var (withoutGrace, withGrace) = await LoseNodeAsync(
            (node, others) => Array.ForEach(others, other => InMemoryTransport.Of(node.Tracker).Partition(InMemoryTransport.Of(other)))
        );

        Assert.InRange(withGrace, TimeSpan.Zero, Seconds(12));
        Assert.Equal(withGrace - Seconds(3), withoutGrace);
    }

    /// <returns>The times until no other node lists the node's actor, and its connection. Its lease must stay.</returns>
    private async Task<(TimeSpan WithoutGrace, TimeSpan WithGrace)> LoseNodeAsync(
        Action<PresenceNode, Tracker[]> lose,
        bool hasLease = true
    )
    {
        var nodes = await StartClusterAsync();
        var (lost, others) = (nodes[0], nodes[1..].Select(node => node.Tracker).ToArray());
        await lost.Tracker.TrackAsync(Room, "actor", Owner.Actor(lost.System.ActorOf(BlackHoleActor.Props))).InTime();
        if (hasLease)
            await lost.Tracker.TrackAsync(Room, "lease", LongLease).InTime();
        await lost.Tracker.TrackAsync(Room, "connection", Owner.Connection("c1")).InTime();
        await Time.UntilAsync(() => others.All(other => other.List(Room).KeyCount == (hasLease ? 3 : 2)));
        await Time.AdvanceAsync(Seconds(3));

        lose(lost, others);

        var withoutGrace = await Time.UntilAsync(() => !others.Any(other => other.IsOnline("actor")));
        var withGrace = withoutGrace + await Time.UntilAsync(() => !others.Any(other => other.IsOnline("connection")));
        Assert.All(others, other => Assert.Equal(hasLease, other.IsOnline("lease")));
        return (withoutGrace, withGrace);
    }
}
