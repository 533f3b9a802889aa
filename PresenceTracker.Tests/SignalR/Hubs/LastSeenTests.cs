using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Last-seen times across nodes and through the hub.</summary>
public sealed class LastSeenTests() : HubTest(count: 2, authorizer: new LobbyOnlyAuthorizer())
{
    private readonly Owner _owner = Owner.Connection("c1");

    [Fact]
    public async Task A_last_seen_time_reaches_every_node_including_one_that_starts_later()
    {
        var before = DateTimeOffset.UtcNow;
        await Other.Tracker.TrackAsync("room:1", "ann", _owner);
        await Other.Tracker.TrackAsync("room:2", "ann", _owner);
        await Expect.UntilAsync(() => App.Tracker.GetByKey("ann").Count == 2, "ann to be there");
        await Other.Tracker.UntrackAsync("room:1", "ann", _owner);
        Assert.True(Other.Tracker.LastSeen("ann") >= before, "An online user's last-seen time must be the current time.");
        await Other.Tracker.UntrackAsync("room:2", "ann", _owner);
        await Expect.UntilAsync(() => !App.Tracker.IsOnline("ann"), "ann to be gone");
        var after = DateTimeOffset.UtcNow;

        Assert.InRange(App.Tracker.LastSeen("ann")!.Value, before.AddMilliseconds(-50), after.AddMilliseconds(50));
        Assert.Null(App.Tracker.LastSeen("ben"));

        await using var third = await HubApp.StartInMemoryAsync(first: App);
        await Expect.UntilAsync(() => third.Tracker.LastSeen("ann") is not null, "the new node to learn of ann");
        Assert.InRange(third.Tracker.LastSeen("ann")!.Value, before.AddSeconds(-1), after.AddSeconds(1.5));
    }

    [Fact]
    public async Task Clients_can_read_last_seen_times_if_the_authorizer_allows_it()
    {
        await Other.Tracker.TrackAsync("room:1", "ann", _owner);
        await Other.Tracker.TrackAsync("room:1", "ben", _owner);
        await Other.Tracker.UntrackAsync("room:1", "ben", _owner);
        await using var client = new PresenceHubClient(InMemoryServers.ConnectionBuilder().WithUrl(Other.Hub).Build());
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.Friends.LastSeenAsync("ann"));
        var connected = new TaskCompletionSource();
        client.Connected += connected.SetResult;
        client.Start();
        await connected.Task.InTime();

        var seen = await client.Friends.LastSeenAsync("ann", "ben", "carl").InTime();

        Assert.Equal(["ann", "ben", "carl"], seen.Keys.Order(StringComparer.Ordinal));
        Assert.InRange(DateTimeOffset.Now - seen["ann"]!.Value, TimeSpan.Zero, Expect.WaitTimeout);
        Assert.InRange(DateTimeOffset.Now - seen["ben"]!.Value, TimeSpan.Zero, Expect.WaitTimeout);
        Assert.Null(seen["carl"]);

        await using var other = await SignalRClient.ConnectAsync(App);
        await other.AssertRejectedAsync("admin is nobody's friend", "SecondsSinceSeen", new[] { "admin" } as object);
    }

    [Fact]
    public async Task Seconds_since_seen_use_the_clock_of_the_node()
    {
        var clock = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddPresenceTracker(options => options.TimeProvider = clock)
        );
        await app.Tracker.TrackAsync("room:1", "ann", _owner);
        await app.Tracker.UntrackAsync("room:1", "ann", _owner);

        clock.Advance(TimeSpan.FromMinutes(1));

        await using var client = await SignalRClient.ConnectAsync(app);
        Assert.Equal("""{"ann":60}""", (await client.CallAsync("SecondsSinceSeen", (object)new[] { "ann" })).GetRawText());
    }
}
