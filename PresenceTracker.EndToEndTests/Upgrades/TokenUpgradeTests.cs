namespace PresenceTracker.EndToEndTests.Upgrades;

public sealed class TokenUpgradeTests : WebServerTest
{
    private const string Waiver = "--allow-nodes-without-token";

    private static readonly string[] Token = ["--token", "a secret of the cluster"];

    [Fact]
    public async Task A_cluster_of_the_previous_release_gets_a_token_in_two_rolling_restarts()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        int[] ports = [FreePorts.Take(), FreePorts.Take()];
        string[] seeds = [.. ports.Select(port => $"127.0.0.1:{port}")];
        HostProcess[] hosts = [.. ports.Select(port => Launch(port, older.Program, []))];
        await Task.WhenAll(hosts.Select(host => host.ReadyAsync()));
        (await hosts[0].Http.PutAsync("api/bans?key=troll&seconds=600", null)).EnsureSuccessStatusCode();

        await RestartEachAsync([.. Token, Waiver]);
        await RestartEachAsync(Token);

        var staging = Launch(FreePorts.Take(), HostProcessOptions.CurrentProgram, []);
        Assert.Equal(1, await staging.ExitedAsync());
        Assert.Contains("the token is set in the cluster", staging.Log, StringComparison.Ordinal);

        HostProcess Launch(int port, string program, string[] arguments) =>
            DisposeAfterTest(HostProcess.Launch(new HostProcessOptions(FreePorts.Take(), port, seeds, arguments) { Program = program }));

        // No node has a store, so the ban survives only if each new process joins the other node.
        async Task RestartEachAsync(string[] arguments)
        {
            for (var index = 0; index < hosts.Length; index++)
            {
                hosts[index].Terminate();
                await hosts[index].ExitedAsync();
                hosts[index] = Launch(ports[index], HostProcessOptions.CurrentProgram, arguments);
                await hosts[index].ReadyAsync();
                await HostCluster.WaitUntilAllUpAsync(hosts, Expect.WaitTimeout);
                Assert.Contains("troll", await hosts[index].Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
                Assert.All(hosts, host => Assert.DoesNotContain("the token is", host.Log, StringComparison.Ordinal));
            }
        }
    }
}
