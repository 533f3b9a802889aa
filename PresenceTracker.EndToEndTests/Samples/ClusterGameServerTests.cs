using PresenceTracker.Tests.Clients.Gateway;

namespace PresenceTracker.EndToEndTests.Samples;

public sealed class ClusterGameServerTests(ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    private static readonly string[] Rooms = ["arena", "castle"];

    [Fact]
    public async Task Game_shares_players_with_the_cluster_and_removes_its_own_on_SIGTERM()
    {
        await using var game = SampleProcess.Start("ClusterGameServer", cluster.Tracker.Self.Address);

        // The sample prints a join only if it has subscribed to that room before.
        await game.PrintsAllAsync([@"^arena +\d+ players", @"\+ player-\w+"]);
        Assert.NotEqual(0, Rooms.Sum(room => cluster.Tracker.Count(room).Keys));
        await cluster.Client.TrackOrUpdateAsync("arena", "somebody-else").InTime();
        await game.PrintsAsync(@"^arena .*\+ somebody-else");
        await cluster.Client.UntrackAsync("arena", "somebody-else").InTime();

        game.Terminate();
        await game.ExitedAsync();

        // The sample exits only after the node has confirmed the removal. Otherwise the players would stay for their 15 s lease.
        Assert.All(Rooms, room => Assert.Equal(0, cluster.Tracker.Count(room).Keys));
    }
}
