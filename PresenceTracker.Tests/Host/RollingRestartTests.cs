using PresenceTracker.Tests.Clients;

namespace PresenceTracker.Tests.Host;

/// <summary>
/// Restarts three Hosts behind a load balancer, one at a time. Each client library has its own test, to leave enough CPU for the starting
/// Hosts.
/// </summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
[HasLongForm]
public sealed class RollingRestartTests(ThreeHosts hosts, ITestOutputHelper output) : IClassFixture<ThreeHosts>
{
    private const int UserCount = 200;

    private static readonly int Rounds = LongTests.Rounds(full: 2, soak: 10);

    [NodeFact]
    public async Task JavaScript_clients_stay_listed_during_a_rolling_restart()
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await RestartAsync(balancer => JavaScriptCrowd.OpenAsync("ours", balancer, UserCount));
    }

    [NodeFact]
    public async Task Phoenix_clients_stay_listed_during_a_rolling_restart()
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await RestartAsync(balancer => JavaScriptCrowd.OpenAsync("phoenix", balancer, UserCount));
    }

    [Fact]
    public Task Dotnet_clients_stay_listed_during_a_rolling_restart() =>
        RestartAsync(balancer => DotnetCrowd.OpenAsync(balancer, UserCount));

    private Task RestartAsync(Func<Uri, Task<StayingCrowd>> openAsync) =>
        MachineStalls.RetryAsync(output, StayingCrowd.StallThatCausesLeaves, () => RestartOnceAsync(openAsync));

    private async Task RestartOnceAsync(Func<Uri, Task<StayingCrowd>> openAsync)
    {
        await hosts.ReadyAsync();
        var cluster = hosts.Cluster;
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        await using var crowd = await openAsync(balancer.Url);
        var began = RunningTime.Now;
        for (var restart = 0; restart < Rounds * cluster.Hosts.Count; restart++)
        {
            await cluster.ReplaceAsync(cluster.Hosts[restart % cluster.Hosts.Count]);
        }

        await crowd.AssertAllStayedAsync(cluster.Hosts, UserCount, began, $"{Rounds * cluster.Hosts.Count} restarts of 3 Hosts", output);
        Assert.All(cluster.Hosts, host => Assert.DoesNotContain("fail:", host.Log, StringComparison.Ordinal));
    }
}
