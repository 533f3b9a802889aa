using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>What Hosts keep when they stop, and what they report as lost. The simulator checks the same on virtual time.</summary>
public sealed class RestartLossTests
{
    private const string Room = "room:1";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Every_visitor_has_a_last_seen_time_after_two_rolling_restarts()
    {
        await using var cluster = await HostCluster.StartAsync(3);
        var (urls, random, visits) = (cluster.Hosts.Select(host => host.Url).ToList(), new Random(1), new List<Task<string?>>());
        var restarts = RestartTwiceAsync(cluster);
        using var arrivals = new PeriodicTimer(TimeSpan.FromMilliseconds(40));
        while (!restarts.IsCompleted && await arrivals.WaitForNextTickAsync())
            visits.Add(VisitAsync(urls[random.Next(urls.Count)], $"user-{visits.Count}", TimeSpan.FromSeconds(6 * random.NextDouble())));
        await restarts;

        var keys = (await Task.WhenAll(visits)).OfType<string>().ToList();
        await HostCluster.WaitForCountAsync(cluster.Hosts, Room, keys: 0, WaitTimeout);
        Assert.InRange(keys.Count, 100, visits.Count);
        foreach (var host in cluster.Hosts)
        {
            List<string> missing = [.. keys];
            await Eventually.HoldsAsync($"all times on {host.Name}", TimeSpan.FromSeconds(10), async () =>
            {
                foreach (var key in missing.ToList())
                {
                    if ((await host.Http.GetFromJsonAsync<JsonObject>($"api/keys/{key}"))!["lastSeen"] is not null)
                        missing.Remove(key);
                }

                return missing.Count == 0 ? null : $"{missing.Count} of {keys.Count} are missing: {string.Join(", ", missing)}";
            });
        }
    }

    [Fact]
    public async Task A_reader_is_notified_when_a_Host_is_killed_but_not_when_one_of_either_release_stops()
    {
        using var release = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await HostCluster.StartAsync(1);
        HostProcess[] stopped = [cluster.Add(release.Program), cluster.Add()];
        var (staying, killed) = (cluster.Hosts[0], cluster.Add());
        await cluster.ReadyAsync();
        await using var client = new PresenceHubClient(staying.Hub.ToString());
        var (room, events) = (new PresenceRoom(client, Room), new ConcurrentQueue<string>());
        room.MessageReceived += message => events.Enqueue(message.Name);
        room.MessagesMissed += _ => events.Enqueue("missed");
        client.Start();
        await room.JoinAsync("ann").InTime();

        foreach (var host in stopped)
        {
            await SendAndFlushAsync(host);
            host.Terminate();
            await host.AssertCleanExitAsync();
        }

        await SendAndFlushAsync(killed);
        await Expect.UntilAsync(() => events.Count >= 3, "the messages");
        Assert.Equal(["chat", "chat", "chat"], events);

        await killed.KillAsync();
        await Eventually.HoldsAsync("the notice", WaitTimeout, () => Task.FromResult(events.Contains("missed") ? null : staying.Log));
    }

    private static async Task SendAndFlushAsync(HostProcess host)
    {
        await using var connection = new HubConnectionBuilder().WithUrl(host.Hub).Build();
        await connection.StartAsync().InTime();
        await connection.InvokeAsync("Join", Room, "bob", (object?)null).InTime();
        await connection.InvokeAsync("SendToTopic", Room, "chat", 1).InTime();
        await connection.InvokeAsync("FlushPresenceMessages").InTime();
    }

    private static async Task RestartTwiceAsync(HostCluster cluster)
    {
        for (var restart = 0; restart < 2 * cluster.Hosts.Count; restart++)
        {
            // One leave grace, so that the first visitors of the new Host leave as the next one stops.
            await Task.Delay(TimeSpan.FromSeconds(3));
            await cluster.ReplaceAsync(cluster.Hosts[restart % cluster.Hosts.Count]);
        }
    }

    /// <returns>Null if the Host did not accept the visitor, because it was stopping or starting.</returns>
    private static async Task<string?> VisitAsync(Uri host, string key, TimeSpan duration)
    {
        var opening = HubTab.OpenAsync(host, Room, key);
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!opening.IsCompletedSuccessfully)
            return null;

        await using var tab = await opening;
        await Task.Delay(duration);
        return key;
    }
}
