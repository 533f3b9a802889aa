namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>
/// Nodes tell each other in which message groups they have members. Tests how a node catches up with that after a partition.
/// </summary>
public sealed class GroupNewsTests
{
    [Fact]
    public void A_peer_that_was_unreachable_gets_the_current_groups_instead_of_every_change()
    {
        var world = new DeliveryWorld(count: 2, seed: 1, new DeliveryOptions { WindowBytesMax = 100 });
        world.ConnectAll();
        world.Partition(0, 1);
        world.Join(node: 0, group: 1);
        world.Run(TimeSpan.FromSeconds(5));
        for (var i = 0; i < 100_000; i++)
        {
            world.Join(node: 0, group: 2);
            world.Leave(node: 0, group: 2);
        }

        var before = world.Frames;
        world.Heal();
        world.Run();

        // Sending every change would take about a hundred frames.
        Assert.InRange(world.Frames - before, 1, 40);
        var (joined, left) = (world.Find(node: 1, group: 1), world.Find(node: 1, group: 2));
        world.Run();
        Assert.Equal([world.Nodes[0]], world.Found[joined]);
        Assert.Empty(world.Found[left]);
    }
}
