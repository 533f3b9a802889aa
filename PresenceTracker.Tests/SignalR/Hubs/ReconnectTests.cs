using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Automatic and stateful reconnects of SignalR clients.</summary>
public sealed class ReconnectTests
{
    private const string Room = "room:1";

    /// <summary>SignalR keeps the connection for 15 s to allow a stateful reconnect.</summary>
    [Fact]
    public async Task A_presence_leaves_after_the_grace_period_and_returns_on_a_stateful_reconnect()
    {
        await using var app = await HubApp.StartAsync("presence.leave-grace = 300 ms", map: app =>
            app.MapPresenceHub("/stateful", options => options.AllowStatefulReconnects = true)
        );
        await using var balancer = new Balancer(app.Url);
        await using var ann = new HubConnectionBuilder().WithUrl(new Uri(balancer.Url, "/stateful")).WithStatefulReconnect().Build();
        var ended = false;
        ann.Closed += _ =>
        {
            ended = true;
            return Task.CompletedTask;
        };
        await ann.StartAsync().InTime();
        await ann.InvokeAsync<JsonElement>("Join", Room, "ann", new { n = 1 }).InTime();
        await using var observed = await app.Tracker.SubscribeAsync(Room);

        balancer.Partition();
        var left = await observed.NextEventAsync();
        Assert.Equal((PresenceEventKind.Left, LeaveReason.ConnectionLost), (left.Kind, left.Reason));
        balancer.Heal();

        var rejoined = await observed.NextEventAsync();
        Assert.Equal(
            (PresenceEventKind.Joined, left.Presence.Owner, """{"n":1}"""),
            (rejoined.Kind, rejoined.Presence.Owner, rejoined.Presence.Meta.ToString())
        );
        await ann.InvokeAsync<JsonElement>("Update", Room, new { n = 2 }).InTime();
        Assert.Equal("""{"n":2}""", (await observed.NextEventAsync()).Presence.Meta.ToString());
        Assert.False(ended);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_removed_presence_stays_removed_after_a_stateful_reconnect(bool isRemovedWhileDisconnected)
    {
        await using var app = await HubApp.StartAsync("presence.leave-grace = 1 h", map: app =>
            app.MapPresenceHub("/stateful", options => options.AllowStatefulReconnects = true)
        );
        await using var balancer = new Balancer(app.Url);
        await using var ann = new HubConnectionBuilder().WithUrl(new Uri(balancer.Url, "/stateful")).WithStatefulReconnect().Build();
        await ann.StartAsync().InTime();
        await ann.InvokeAsync("Join", Room, "ann", null).InTime();
        await using var room = await app.Tracker.SubscribeAsync(Room);
        var session = Assert.Single(app.Services.GetRequiredService<SessionRegistry>().All);

        await (isRemovedWhileDisconnected ? DisconnectAsync() : RemoveAsync());
        await (isRemovedWhileDisconnected ? RemoveAsync() : DisconnectAsync());
        balancer.Heal();
        await Expect.UntilAsync(() => !session.HasLostSocket, "the connection to resume");

        Assert.Empty((await ann.InvokeAsync<JsonElement>("List", Room).InTime()).EnumerateObject());

        Task RemoveAsync() => Task.WhenAll(app.Tracker.UntrackKeyAsync(Room, "ann"), room.NextAsync());

        Task DisconnectAsync()
        {
            balancer.Partition();
            return Expect.UntilAsync(() => session.HasLostSocket, "the socket to break");
        }
    }

    [Fact]
    public async Task A_client_with_automatic_reconnect_recovers_after_its_feed_fails()
    {
        const int Shards = 2;
        await using var app = await HubApp.StartAsync($"presence.shards = {Shards}");
        var topics = Enumerable.Range(0, 100).Select(i => $"room:{i}").ToLookup(topic => StableHash.ShardOf(topic, Shards));
        await using var connection = new HubConnectionBuilder().WithUrl(app.Hub).WithAutomaticReconnect().Build();
        var observed = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.Reconnected += _ =>
        {
            observed.TrySetResult("reconnected");
            return Task.CompletedTask;
        };
        connection.Closed += _ =>
        {
            observed.TrySetResult("closed for good");
            return Task.CompletedTask;
        };
        await connection.StartAsync().InTime();
        await connection.InvokeAsync<JsonElement>("Join", topics[0].First(), "ann", null).InTime();
        await app.BreakShardAsync(0);

        Assert.Equal("reconnected", await observed.Task.InTime());

        await connection.InvokeAsync<JsonElement>("Join", topics[1].First(), "ann", null).InTime();
        Assert.Equal(["ann"], app.Tracker.List(topics[1].First()).Keys);
    }
}
