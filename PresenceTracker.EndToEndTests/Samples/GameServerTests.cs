using PresenceTracker.Subscriptions;

namespace PresenceTracker.EndToEndTests.Samples;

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

    [Fact]
    public async Task The_sample_reports_friends_room_sizes_and_replaced_sessions()
    {
        await using var game = SampleProcess.Start("GameServer");
        var address = (await game.PrintsAsync(@"^Game server (\S+:\d+)\.")).Groups[1].Value;
        await using var node = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0, Seeds = { address } }).InTime();
        await node.Tracker.TrackAsync("online", "player-1", Owner.Connection("friend"), new { level = 99, activity = "Fighting" });
        var printed = game.PrintsAllAsync(["^Friends: .*player-1 is Fighting at level 99", "^Rooms: .*[1-9]", "logged in elsewhere$"]);

        // A player may log out at random before being replaced, so log in again as every player that appears.
        await using var online = await node.Tracker.SubscribeAsync("online");
        while (!printed.IsCompleted)
        {
            foreach (var account in (await online.NextAsync()).KeysJoined)
            {
                var owner = Owner.Connection($"{Guid.NewGuid()}");
                node.Tracker.LogIn(account, owner);
                await node.Tracker.TrackAsync("online", account, owner);
            }
        }

        await printed;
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
