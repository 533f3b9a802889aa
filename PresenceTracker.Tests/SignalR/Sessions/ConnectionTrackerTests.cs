using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Cluster-wide limits on keys per topic, connections per key and topics per key.</summary>
public sealed class ConnectionTrackerTests
{
    private const string LongGrace = "presence.leave-grace = 1 h";

    [Fact]
    public async Task A_full_topic_rejects_new_keys_until_one_leaves()
    {
        var (first, second) = await StartAsync(options => options.KeysPerTopicMax = 2);
        await using var ann = await SignalRClient.ConnectAsync(first);
        await using var bob = await SignalRClient.ConnectAsync(second);
        await using var carl = await SignalRClient.ConnectAsync(second);
        await ann.JoinAsync("match", "ann");
        await bob.JoinAsync("match", "bob");
        await Expect.UntilAsync(() => second.Tracker.Count("match").Keys == 2, "both to be listed");

        await carl.AssertRejectedAsync(
            "Limit exceeded for keys in a topic: 3. Allowed: at most 2 (option: KeysPerTopicMax).",
            "Join",
            "match",
            "carl",
            null
        );
        await carl.JoinAsync("match", "ann", new { device = "phone" });
        await carl.CallAsync("Leave", "match");
        await ann.CallAsync("Leave", "match");
        await Expect.UntilAsync(() => second.Tracker.Count("match").Keys == 1, "ann to have left");
        await carl.JoinAsync("match", "carl");

        Assert.Equal(["bob", "carl"], second.Tracker.List("match").Keys.Order());
        await StopAsync(first, second);
    }

    [Fact]
    public async Task Concurrent_joins_on_one_node_fill_a_topic_exactly_to_its_limit()
    {
        await using var app = await HubApp.StartAsync(configure: options => options.KeysPerTopicMax = 3);
        var clients = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => SignalRClient.ConnectAsync(app)));

        var joins = clients.Select((client, n) => client.JoinAsync("match", $"user {n}")).ToList();
        await Task.WhenAll(joins).ContinueWith(all => all.Exception).InTime();

        Assert.Equal((3, 3), (joins.Count(join => join.IsCompletedSuccessfully), app.Tracker.Count("match").Keys));
        foreach (var client in clients)
            await client.DisposeAsync();
    }

    [Fact]
    public async Task A_limit_of_one_connection_rejects_a_second_tab_but_allows_a_reload_without_a_leave()
    {
        var (first, second) = await StartAsync(options => options.ConnectionsPerKeyMax = 1);
        await using var room = await first.Tracker.SubscribeAsync("room");
        var tab = await SignalRClient.ConnectAsync(first);
        await using var other = await SignalRClient.ConnectAsync(second);
        var before = await tab.JoinAsync("room", "ann");
        await Expect.UntilAsync(() => second.Tracker.Count("room").Keys == 1, "ann to be listed");

        await other.AssertRejectedAsync(
            "Limit exceeded for connections of a key: 2. Allowed: at most 1 (option: ConnectionsPerKeyMax).",
            "Join",
            "room",
            "ann",
            null
        );
        Assert.Equal([before], first.Tracker.List("room").Select(presence => presence.Ref));

        await tab.DisposeAsync();
        var after = await other.JoinAsync("room", "ann");

        await Expect.UntilAsync(() => first.Tracker.List("room").Any(presence => presence.Ref == after), "the new tab to be listed");
        for (var isSeen = false; !isSeen; )
        {
            var diff = await room.NextAsync();
            Assert.Empty(diff.KeysLeft);
            isSeen = diff.After.Any(presence => presence.Ref == after);
        }

        await StopAsync(first, second);
    }

    /// <summary>SignalR keeps the connection for 15 s to allow a stateful reconnect.</summary>
    [Fact]
    public async Task A_connection_with_a_broken_socket_does_not_count_toward_the_connection_limit()
    {
        await using var app = await HubApp.StartAsync(
            LongGrace,
            configure: options => options.ConnectionsPerKeyMax = 1,
            map: app => app.MapPresenceHub("/stateful", options => options.AllowStatefulReconnects = true)
        );
        await using var balancer = new Balancer(app.Url);
        await using var tab = new HubConnectionBuilder().WithUrl(new Uri(balancer.Url, "/stateful")).WithStatefulReconnect().Build();
        await tab.StartAsync().InTime();
        await tab.InvokeAsync<JsonElement>("Join", "room", "ann", new { }).InTime();

        balancer.Partition();
        await using var other = await SignalRClient.ConnectAsync(app);

        Assert.NotEmpty(await other.JoinAsync("room", "ann"));

        // Otherwise, disposing the tab would wait for it to reconnect.
        balancer.Heal();
    }

    [Fact]
    public async Task A_user_limited_to_one_topic_can_join_another_after_leaving_the_first()
    {
        var (first, second) = await StartAsync(options => options.TopicsPerKeyMax = 1);
        var tab = await SignalRClient.ConnectAsync(first);
        await using var other = await SignalRClient.ConnectAsync(second);
        await tab.JoinAsync("room:1", "ann");
        await Expect.UntilAsync(() => second.Tracker.IsOnline("ann"), "ann to be listed");

        await other.AssertRejectedAsync(
            "Limit exceeded for topics of a key: 2. Allowed: at most 1 (option: TopicsPerKeyMax).",
            "Join",
            "room:2",
            "ann",
            null
        );
        await other.JoinAsync("room:1", "ann");
        await other.CallAsync("Leave", "room:1");

        // The user navigates away. The old presence stays listed during the leave grace.
        await tab.DisposeAsync();
        await other.JoinAsync("room:2", "ann");
        Assert.Contains("room:2", second.Tracker.TopicsOf("ann"));
        await StopAsync(first, second);
    }

    private static async Task<(HubApp First, HubApp Second)> StartAsync(Action<PresenceHubOptions> configure)
    {
        var first = await HubApp.StartAsync(LongGrace, configure: configure);
        return (first, await HubApp.StartAsync(LongGrace, first, configure: configure));
    }

    private static async Task StopAsync(params HubApp[] apps)
    {
        foreach (var app in apps)
            await app.DisposeAsync();
    }
}
