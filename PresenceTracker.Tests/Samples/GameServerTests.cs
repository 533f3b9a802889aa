using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Samples;

[Collection(UserProgramCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class GameServerTests
{
    private static readonly string[] Rooms = ["arena", "castle", "swamp"];

    [Fact]
    public async Task Players_are_listed_on_other_nodes_and_removed_after_Ctrl_C()
    {
        await using var game = SampleProcess.Start("GameServer");
        var address = (await game.PrintsAsync(@"^Game server (\S+:\d+)\.")).Groups[1].Value;
        await game.PrintsAsync(@"\+ player-\w+ joined at level \d");

        var options = new PresenceTrackerOptions { NodePort = 0, Seeds = { address } };
        await using var node = PresenceNode.Start(options);
        await node.Tracker.Ready.InTime();
        await Expect.UntilAsync(() => Rooms.Sum(room => node.Tracker.Count(room).Keys) >= 4, "players are listed");
        var subscriptions = await Task.WhenAll(Rooms.Select(room => node.Tracker.SubscribeAsync(room)));
        var left = Task.WhenAny(subscriptions.Select(NodeLeftAsync));

        game.Interrupt();
        await game.ExitedAsync();

        // Players move at random, so accept a leave in any room.
        await (await left.InTime());
        await Expect.UntilAsync(() => Rooms.All(room => node.Tracker.Count(room).Keys == 0), "no player is listed");
    }

    private static async Task NodeLeftAsync(Subscription subscription)
    {
        await foreach (var diff in subscription.Diffs())
        {
            if (diff.Leaves.Any(leave => leave.Reason == LeaveReason.NodeLeft))
            {
                return;
            }
        }
    }
}
