using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Restarts three Hosts behind a load balancer, one at a time.</summary>
public sealed class RollingRestartTests(ThreeHosts hosts, ITestOutputHelper output) : IClassFixture<ThreeHosts>
{
    private static readonly int UsersPerLibrary = LongTests.AreOn ? 100 : 15;
    private static readonly int Rounds = LongTests.Rounds(full: 2, soak: 10);

    [NodeFact]
    public async Task Clients_of_every_library_stay_listed_during_a_rolling_restart()
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await hosts.ReadyAsync();
        var cluster = hosts.Cluster;
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        await using var javaScript = await JavaScriptCrowd.OpenAsync("ours", balancer.Url, UsersPerLibrary);
        await using var phoenix = await JavaScriptCrowd.OpenAsync("phoenix", balancer.Url, UsersPerLibrary);
        await using var dotnet = await DotnetCrowd.OpenAsync(balancer.Url, UsersPerLibrary);
        var (began, restarts) = (Stopwatch.GetTimestamp(), Rounds * cluster.Hosts.Count);

        for (var restart = 0; restart < restarts; restart++)
            await cluster.ReplaceAsync(cluster.Hosts[restart % cluster.Hosts.Count]);

        foreach (var crowd in new[] { javaScript, phoenix, dotnet })
            await crowd.AssertAllStayedAsync(cluster.Hosts, UsersPerLibrary, began, $"{restarts} restarts of 3 Hosts", output);
        Assert.All(cluster.Logs, log => Assert.DoesNotContain("fail:", log, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Thirty_readers_receive_every_message_once_while_a_Host_stops()
    {
        var (stopping, sender, _) = await hosts.ReadyAsync();
        await using var balancer = new Balancer(stopping.Url, sender.Url);
        var topic = hosts.NewRoom();
        var readers = Enumerable.Range(0, 30).Select(_ => new Reader(balancer.Url, topic)).ToList();
        try
        {
            await Task.WhenAll(readers.Select(reader => reader.Watching)).InTime();
            List<string> sent = [];
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));

            stopping.Terminate();
            var exited = stopping.AssertCleanExitAsync();
            while (!exited.IsCompleted && await pace.WaitForNextTickAsync())
            {
                sent.Add($"{sent.Count}");
                using var response = await sender.Http.PostAsJsonAsync(WebServer.PathOf(topic, $"messages?name={sent[^1]}"), 0);
                response.EnsureSuccessStatusCode();
            }

            await exited;
            await Expect.UntilAsync(() => readers.All(reader => reader.Received.Contains(sent[^1])), "the last message to arrive");
            Assert.All(readers, reader => Assert.Equal(sent, reader.Received));
        }
        finally
        {
            await Task.WhenAll(readers.Select(reader => reader.DisposeAsync().AsTask()));
        }
    }

    private sealed class Reader : IAsyncDisposable
    {
        private readonly PresenceHubClient _client;

        public Reader(Uri url, string topic)
        {
            _client = new PresenceHubClient($"{url}hubs/presence");
            var room = new PresenceRoom(_client, topic);
            room.MessageReceived += message => Received.Enqueue(message.Name);
            _client.Start();
            Watching = room.WatchAsync();
        }

        public Task Watching { get; }

        public ConcurrentQueue<string> Received { get; } = new();

        public ValueTask DisposeAsync() => _client.DisposeAsync();
    }
}
