using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Deployments;

public sealed class JoinsAroundStopTests
{
    private const int Clients = 100;
    private const int RoomsPerClient = 10;

    private static readonly TimeSpan ListedTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_thousand_joins_in_the_second_around_a_SIGTERM_are_all_listed_on_the_other_Host()
    {
        // With this timeout, the first connections move while the joins still go on.
        await using var cluster = await HostCluster.StartAsync(2, "--hub-drain-timeout", "1s");
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        var joins = new List<Task>();
        var clients = new List<PresenceHubClient>();

        // Half of the clients connect in advance, and the others right after the SIGTERM.
        for (var n = 0; n < Clients / 2; n++)
            await ConnectAsync();
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1) / Clients);
        for (var n = 0; n < Clients; n++)
        {
            if (n == Clients / 2)
                cluster.Hosts[0].Terminate();
            if (n == clients.Count)
                clients.Add(DotnetCrowd.ConnectTo(balancer.Url));
            joins.AddRange(
                Enumerable.Range(0, RoomsPerClient).Select(room => new PresenceRoom(clients[n], $"room:{room}").JoinAsync($"user {n}"))
            );
            await pace.WaitForNextTickAsync();
        }

        await cluster.Hosts[0].AssertCleanExitAsync();
        await Task.WhenAll(joins).WaitAsync(ListedTimeout);
        for (var room = 0; room < RoomsPerClient; room++)
            await HostCluster.WaitForCountAsync([cluster.Hosts[1]], $"room:{room}", Clients, ListedTimeout);
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));

        async Task ConnectAsync()
        {
            var client = DotnetCrowd.ConnectTo(balancer.Url);
            clients.Add(client);
            await new PresenceRoom(client, "lobby").WatchAsync();
        }
    }
}
