namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>The first server has the node port of its shipped settings, as when a user follows the README of the samples.</summary>
public sealed class SampleRestartTests : WebServerTest
{
    [Theory]
    [InlineData("HelpDesk")]
    [InlineData("BlazorServer")]
    [InlineData("PlanningPoker")]
    [InlineData("GameServer")]
    public async Task Two_servers_form_one_cluster_again_after_a_restart_of_the_first(string sample)
    {
        var (first, address) = await StartAsync(sample, seed: null);
        await StartAsync(sample, address);

        first.Interrupt();
        await first.ExitedAsync();
        Assert.Equal(address, (await StartAsync(sample, seed: null)).Address);

        // This node can learn of the second server only from the first.
        await using var node = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Seeds = { address } });
        await Expect.UntilAsync(() => node.Tracker.Nodes.Count(peer => peer.State == NodeState.Up) == 3, "three nodes to be up");
    }

    private async Task<(ConsoleProcess Process, string Address)> StartAsync(string sample, string? seed)
    {
        if (sample == "GameServer")
        {
            var game = DisposeAfterTest(SampleProcess.Start(sample, seed is null ? [] : [seed]));
            return (game, (await game.PrintsAsync(@"^Game server (\S+:\d+)\.")).Groups[1].Value);
        }

        string[] second = seed is null ? [] : ["--Presence:NodePort", $"{FreePorts.Take()}", "--Presence:Seeds:0", seed];
        var server = DisposeAfterTest(SampleProcess.Start(sample, ["--urls", "http://127.0.0.1:0", ReadyNotice.Argument, .. second]));
        return (server, (await server.PrintsAsync(@"The presence tracker at (\S+) is ready")).Groups[1].Value);
    }
}
