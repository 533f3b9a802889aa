using Microsoft.Extensions.Hosting;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class PresenceHubTests() : HubTest(count: 2, LongGrace)
{
    // Never expires during a test.
    private const string LongGrace = "presence.leave-grace = 1 h";
    private const string ShortGrace = "presence.leave-grace = 200 ms";

    [Fact]
    public async Task A_joined_client_receives_the_state_and_then_changes_from_every_node()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        var state = await alice.JoinAndReadStateAsync(Room, "alice", new { device = "phone" });
        Assert.Equal(["alice"], state.Keys);
        await Expect.UntilAsync(() => Other.Tracker.List(Room).Contains("alice"), "alice is seen on the other node");

        await using var bob = await SignalRClient.ConnectAsync(Other);
        var first = (await bob.CallAsync("Join", Room, "bob", new { status = "here" })).GetString();
        Assert.Equal(["alice", "bob"], (await bob.NextAsync()).Keys);
        var joined = await alice.NextDiffAsync();
        Assert.Equal($$$"""{"bob":{"metas":[{"status":"here","phx_ref":"{{{first}}}"}]}}""", joined.Data.GetProperty("joins").GetRawText());
        Assert.Equal("{}", joined.Data.GetProperty("leaves").GetRawText());

        var second = (await bob.CallAsync("Update", Room, new { status = "away" })).GetString();
        Assert.NotEqual(first, second);
        foreach (var client in new[] { alice, bob })
        {
            var updated = await client.NextDiffAsync();
            Assert.Equal(
                $$$"""{"bob":{"metas":[{"status":"away","phx_ref":"{{{second}}}","phx_ref_prev":"{{{first}}}"}]}}""",
                updated.Data.GetProperty("joins").GetRawText()
            );
            Assert.Equal(
                $$$"""{"bob":{"metas":[{"status":"here","phx_ref":"{{{first}}}"}]}}""",
                updated.Data.GetProperty("leaves").GetRawText()
            );
        }

        await bob.CallAsync("Leave", Room);
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Leaves);
    }

    [Fact]
    public async Task A_watcher_receives_changes_without_being_listed()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.CallAsync("Watch", Room);
        Assert.Empty((await alice.NextAsync()).Keys);
        await using var bob = await SignalRClient.ConnectAsync(App);
        Assert.Equal(["bob"], (await bob.JoinAndReadStateAsync(Room, "bob")).Keys);
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Joins);
        await alice.AssertRejectedAsync("is not present", "Update", Room, new { n = 1 });

        await bob.CallAsync("Watch", Room);
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Leaves);
        await alice.CallAsync("Leave", Room);
        Assert.Empty(App.Tracker.List(Room));
    }

    [Fact]
    public async Task A_client_receives_no_events_after_leaving()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAndReadStateAsync(Room, "alice");
        await alice.CallAsync("Leave", Room);
        await App.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)));

        // This fails if a diff of the first room arrives before the second room's state.
        await alice.JoinAndReadStateAsync("room:2", "alice");
        Assert.Equal(["bob"], App.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task A_client_that_joins_during_rapid_changes_receives_each_change_once()
    {
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        using var stopChanges = new CancellationTokenSource();
        var changes = Task.Run(async () =>
        {
            for (var n = 0; !stopChanges.IsCancellationRequested; n++)
            {
                await Other.Tracker.TrackOrUpdateAsync(Room, $"user{n % 20}", owner, new { n });
                await Other.Tracker.UntrackAsync(Room, $"user{(n + 10) % 20}", owner);
            }
        });
        await Expect.UntilAsync(() => App.Tracker.Count(Room).Keys > 0, "changes arrive");

        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAsync(Room, "alice");
        var clientList = new ClientPresenceList();
        while (clientList.Diffs < 40)
        {
            clientList.Apply(await alice.NextAsync());
        }

        await stopChanges.CancelAsync();
        await changes;
        await Other.Tracker.TrackAsync(Room, "last", owner);
        while (!clientList.Lists("last"))
        {
            clientList.Apply(await alice.NextAsync());
        }

        clientList.AssertEqualTo(App.Tracker.List(Room));
    }

    [Fact]
    public async Task Joining_again_sends_the_state_again_and_then_each_change_once()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAndReadStateAsync(Room, "alice", new { status = "here" });
        await alice.JoinAsync(Room, "alice", new { status = "away" });

        // The old subscription may deliver the update before it is replaced.
        var again = await alice.NextAsync();
        if (again.Name == HubEvent.Diff)
        {
            again = await alice.NextAsync();
        }

        var meta = Assert.Single(again.Data.GetProperty("alice").GetProperty("metas").EnumerateArray());
        Assert.Equal("away", meta.GetProperty("status").GetString());
        await Other.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Joins);
        await Other.Tracker.TrackAsync(Room, "carol", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(["carol"], (await alice.NextDiffAsync()).Joins);
    }

    /// <summary>This happens when a phone switches networks. <see cref="PageReloadTests"/> covers the opposite order.</summary>
    [Fact]
    public async Task A_user_who_reconnects_to_another_node_before_the_old_connection_closes_stays_listed()
    {
        await using var app = await HubApp.StartInMemoryAsync(ShortGrace, App);
        await using var observer = await SignalRClient.ConnectAsync(App);
        await observer.JoinAndReadStateAsync(Room, "observer");
        var alice = await SignalRClient.ConnectAsync(app);
        var first = await alice.JoinAsync(Room, "alice");
        Assert.Equal([("alice", first)], (await observer.NextDiffAsync()).JoinedRefs);
        await using var again = await SignalRClient.ConnectAsync(Other);
        var second = await again.JoinAsync(Room, "alice");
        var joined = await observer.NextDiffAsync();
        Assert.Equal([("alice", second)], joined.JoinedRefs);
        Assert.Empty(joined.Leaves);

        await alice.DisposeAsync();

        var left = await observer.NextDiffAsync();
        Assert.Equal([("alice", first)], left.LeftRefs);
        Assert.Empty(left.Joins);
        Assert.Equal(["alice", "observer"], App.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task A_list_needs_no_join()
    {
        var tracked = await App.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)), new { n = 1 });
        await using var alice = await SignalRClient.ConnectAsync(App);

        var listed = await alice.CallAsync("List", Room);
        Assert.Equal($$$"""{"bob":{"metas":[{"n":1,"phx_ref":"{{{tracked.Ref}}}"}]}}""", listed.GetRawText());
        Assert.Equal("{}", (await alice.CallAsync("List", "room:2")).GetRawText());
        await alice.GetRejectionAsync("List", [null]);
    }

    [Theory]
    [InlineData("Invalid topic: 0 bytes", "Join", "", "alice", null)]
    [InlineData("Invalid topic: 513 bytes", "Join", "TOO LONG", "alice", null)]
    [InlineData("Invalid key: 0 bytes", "Join", Room, "", null)]
    [InlineData("'topic'", "Join", null, "alice", null)]
    [InlineData("'key'", "Join", Room, null, null)]
    [InlineData("a JSON object, not Number", "Join", Room, "alice", 1)]
    [InlineData("has not joined room:1", "Update", Room, null)]
    [InlineData("has not joined room:1", "Leave", Room)]
    public async Task An_invalid_call_is_rejected_with_the_reason(string reason, string method, params object?[] arguments)
    {
        await using var alice = await SignalRClient.ConnectAsync(App);

        await alice.AssertRejectedAsync(
            reason,
            method,
            [.. arguments.Select(argument => argument is "TOO LONG" ? new string('t', 513) : argument)]
        );

        Assert.Empty(App.Tracker.List(Room));
    }

    [Fact]
    public async Task A_meta_that_is_too_large_or_has_reserved_or_duplicate_properties_is_rejected()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAndReadStateAsync(Room, "alice", new { n = 1 });

        object[] metas =
        [
            new { phx_ref = "mine" },
            JsonDocument.Parse("""{"n":1,"n":2}""").RootElement,
            new { text = new string('x', 5_000) },
        ];
        foreach (var meta in metas)
        {
            await alice.GetRejectionAsync("Update", Room, meta);
        }

        Assert.Equal("""{"n":1}""", Assert.Single(App.Tracker.List(Room)).Meta.ToString());
    }

    [Fact]
    public async Task A_connection_has_one_key_in_a_topic_and_a_limited_number_of_topics()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.JoinAndReadStateAsync(Room, "alice");
        await alice.AssertRejectedAsync("has joined room:1 as alice", "Join", Room, "bob", null);

        for (var n = 2; n <= HubApp.TopicsMax; n++)
        {
            await alice.JoinAndReadStateAsync($"room:{n}", "alice");
        }

        await alice.AssertRejectedAsync(
            "Limit exceeded for topics of a connection: 4. Allowed: at most 3",
            "Join",
            "room:more",
            "alice",
            null
        );
        Assert.Empty(App.Tracker.List("room:more"));

        await alice.CallAsync("Leave", "room:2");
        await alice.JoinAndReadStateAsync("room:more", "alice");
    }

    [Fact]
    public async Task A_stop_of_the_server_ends_its_connections_at_once()
    {
        await using var app = await HubApp.StartInMemoryAsync(LongGrace, App, add: services =>
            services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromHours(1))
        );
        await using var alice = await SignalRClient.ConnectAsync(app);
        await alice.JoinAndReadStateAsync(Room, "alice");

        var stopping = app.StopAsync();

        await alice.ClosedAsync();
        await stopping.InTime();
    }

    [Fact]
    public async Task Stopping_the_tracker_closes_subscribed_connections()
    {
        await using var app = await HubApp.StartInMemoryAsync(LongGrace, App);
        await using var alice = await SignalRClient.ConnectAsync(app);
        await alice.JoinAndReadStateAsync(Room, "alice");

        await app.Tracker.LeaveAsync();

        await alice.ClosedAsync();
        Assert.Equal(TrackStatus.Tracked, (await App.Tracker.TrackAsync(Room, "bob", Owner.Connection("c"))).Status);
    }
}
