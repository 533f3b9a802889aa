namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>
/// The delivery core when its node stops, and when a peer that is up does not respond. On virtual time. A drain waits for peers to
/// acknowledge all messages before a graceful shutdown.
/// </summary>
public sealed class DrainAndBrokenLinkTests
{
    [Fact]
    public void A_broken_link_is_reported_within_seconds_and_nothing_arrives_late()
    {
        var world = new DeliveryWorld(count: 3, seed: 1) { BuffersWhilePartitioned = true };
        world.ConnectAll();
        world.Partition(0, 1);
        world.CheckLink(1, 0);
        for (var second = 0; second < 75; second++)
        {
            world.Send(from: 0, bytes: 100);
            world.Run(TimeSpan.FromSeconds(1));
            if (second != 5)
                continue;

            Assert.Equal([world.Nodes[1]], world.BrokenLinksOf(0));
            Assert.Equal([world.Nodes[0]], world.BrokenLinksOf(1));
            Assert.Equal([world.Nodes[2]], world.ReachableFrom(0));
            Assert.Equal(6, world.Dropped);
        }

        world.Heal();
        world.Run();
        Assert.Empty(world.BrokenLinksOf(0).Concat(world.BrokenLinksOf(1)));
        Assert.Equal(2, world.ReachableFrom(0).Count());
        Assert.Equal((0, 75, 75), (world.Arrived[0, 1], world.Arrived[0, 2], world.Dropped));

        world.Send(from: 0, bytes: 100);
        world.Run();
        Assert.Equal(1, world.Arrived[0, 1]);
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(10, 1)]
    public void The_receiver_counts_a_gap_only_if_the_sender_has_given_up(int partitionSeconds, int gaps)
    {
        var world = new DeliveryWorld(count: 3, seed: 1);
        world.ConnectAll();
        world.Run();
        world.Partition(0, 1);
        world.Send(from: 0, bytes: 100);
        world.Run(TimeSpan.FromSeconds(partitionSeconds));
        world.Heal();
        world.Run();

        Assert.Equal(gaps, world.Dropped);
        Assert.Equal([0, gaps, 0], Enumerable.Range(0, 3).Select(world.GapsOf));
    }

    [Fact]
    public void A_suspected_or_down_peer_is_not_reported_as_a_broken_link()
    {
        var world = new DeliveryWorld(count: 3, seed: 1);
        world.ConnectAll();
        world.Partition(0, 1);
        world.Partition(0, 2);
        world.Send(from: 0, bytes: 100);
        world.Tell(node: 0, new MembershipEffect.NodeSuspected(world.Nodes[1]));
        world.Run(TimeSpan.FromSeconds(30));
        Assert.Equal([world.Nodes[2]], world.BrokenLinksOf(0));

        world.Tell(node: 0, new MembershipEffect.NodeDown(world.Nodes[2]));
        Assert.Empty(world.BrokenLinksOf(0));
    }

    [Fact]
    public void A_drain_delivers_everything_even_to_a_peer_that_learns_of_this_node_late()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var world = new DeliveryWorld(count: 2, seed);
            world.AddPeer(0, 1);
            for (var i = 0; i < 3; i++)
                world.Send(from: 0, bytes: 10_000);
            var drain = world.Drain(node: 0);
            world.Run(TimeSpan.FromSeconds(1));
            Assert.Contains(drain, world.Waiting);

            world.AddPeer(1, 0);
            world.Run(TimeSpan.FromSeconds(1));
            Assert.Empty(world.Waiting);
            Assert.Equal((3, 0, 0), (world.Arrived[0, 1], world.Dropped, world.Abandoned));
        }
    }

    [Fact]
    public void A_drain_ends_after_three_seconds_and_reports_what_is_left()
    {
        var world = new DeliveryWorld(count: 3, seed: 1);
        world.ConnectAll();
        world.Partition(0, 1);
        for (var i = 0; i < 3; i++)
            world.Send(from: 0, bytes: 900_000);
        world.Drain(node: 0);
        world.Run(TimeSpan.FromSeconds(3.3));

        Assert.Empty(world.Waiting);
        Assert.Equal((3, 3, 3), (world.Arrived[0, 2], world.Dropped, world.Abandoned));
    }
}
