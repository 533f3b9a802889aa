using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Client IDs as a plain SignalR client sends them.</summary>
public sealed class ClientIdTests : WebServerTest
{
    private const string Laptop = "laptop-0123456789";
    private const string Phone = "phone-0123456789";

    [Theory]
    [InlineData(null)]
    [InlineData(ConnectionsPerKeyPolicy.RejectNewest)]
    [InlineData(ConnectionsPerKeyPolicy.CloseOldest)]
    public async Task A_reconnect_swaps_the_meta_in_one_diff_on_both_nodes_and_a_late_attempt_is_rejected(ConnectionsPerKeyPolicy? policy)
    {
        var apps = await StartTwoAsync(policy);
        var oldRef = await (await ConnectAsync(apps[0], $"{Phone}.1")).JoinAsync(Room, "ann", new { status = "busy" });
        await Expect.UntilAsync(() => apps[1].Tracker.IsOnline("ann"), "the join to replicate");
        var watchers = await Task.WhenAll(apps.Select(WatchAsync));
        var stalled = await ConnectAsync(apps[0], $"{Phone}.2");

        var newRef = await (await ConnectAsync(apps[1], $"{Phone}.3")).JoinAsync(Room, "ann");

        foreach (var watcher in watchers)
        {
            var diff = await watcher.NextDiffAsync();
            Assert.Equal((newRef, oldRef), (Assert.Single(diff.JoinedRefs).Ref, Assert.Single(diff.LeftRefs).Ref));
        }

        await stalled.AssertRejectedAsync("Superseded", "Join", Room, "ann", null);
        await (await ConnectAsync(apps[1], $"{Phone}.2")).AssertRejectedAsync("Superseded", "Join", "other", "ann", null);
        Assert.All(apps, app => Assert.Equal(newRef, Assert.Single(app.Tracker.GetByKey("ann")).Ref));
        Assert.DoesNotContain("Attempt", JsonSerializer.Serialize(apps[0].Tracker.GetByKey("ann")), StringComparison.Ordinal);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_superseded_connection_keeps_its_other_topics_and_can_send_until_it_is_closed()
    {
        var app = await StartAsync(policy: null);
        var old = await JoinAsync(app, $"{Phone}.1");
        await old.JoinAsync("other", "ann");

        await JoinAsync(app, $"{Phone}.2");

        Assert.Equal(2, app.Tracker.GetByKey("ann").Count);
        await old.CallAsync("SendToTopic", Room, "said", 1);
        Assert.Contains("same client ID", (await old.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        await Expect.UntilAsync(() => app.Tracker.TopicsOf("ann").SequenceEqual([Room]), "the topic that was not rejoined to be left");
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Limits_count_other_devices_but_not_the_earlier_connection()
    {
        var app = await StartAsync(ConnectionsPerKeyPolicy.RejectNewest);
        await JoinAsync(app, $"{Phone}.1");
        await app.Tracker.TrackAsync("tracked directly", "ann", Owner.Connection(app.Tracker.GetConnectionIds(Room, "ann").Single()));

        var newer = await JoinAsync(app, $"{Phone}.2", "other");

        await newer.AssertRejectedAsync("TopicsPerKeyMax", "Join", "third", "ann", null);
        await (await ConnectAsync(app, $"{Laptop}.3")).AssertRejectedAsync("ConnectionsPerKeyMax", "Join", "other", "ann", null);
    }

    [Theory]
    [Trait(Suite.Name, Suite.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_laptop_that_reconnects_after_its_connection_has_ended_is_replaced_instead_of_the_phone(bool sendsPlace)
    {
        var apps = await StartTwoAsync(ConnectionsPerKeyPolicy.CloseOldest);
        var laptop = await JoinAsync(apps[0], sendsPlace ? $"{Laptop}.1" : Laptop);
        var identity = sendsPlace ? $"{Laptop}.2.{await laptop.LoginPlaceAsync()}" : Laptop;
        await Expect.UntilAsync(() => apps[1].Tracker.IsOnline("ann"), "the join to replicate");
        await laptop.DisposeAsync();
        await Expect.UntilAsync(() => !apps[1].Tracker.IsOnline("ann"), "the laptop to leave");
        var phone = await JoinAsync(apps[0], $"{Phone}.1");

        laptop = await ConnectAsync(apps[1], identity);

        // The connection may close before the reply.
        await Record.ExceptionAsync(() => laptop.JoinAsync(Room, "ann"));

        Assert.Contains("logged in somewhere else", (await laptop.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        Assert.NotEmpty(await phone.JoinAsync(Room, "ann"));
    }

    [Fact]
    public async Task Two_hubs_with_one_ID_are_one_session_that_another_device_replaces()
    {
        var apps = await StartTwoAsync(ConnectionsPerKeyPolicy.CloseOldest);
        var tracked = DisposeAfterTest(
            await SignalRClient.ConnectAsync(new Uri(apps[0].Url, $"{UsersHub.Path}?user=ann&presence_client={Laptop}"))
        );
        await Expect.UntilAsync(() => apps[1].Tracker.IsOnline("ann"), "the connection to be tracked");
        var topic = Assert.Single(apps[1].Tracker.TopicsOf("ann"));

        var second = await JoinAsync(apps[1], Laptop, topic);

        await Expect.UntilAsync(() => apps.All(app => app.Tracker.GetByKey("ann").Count == 2), "both connections to be listed");
        Assert.Single(apps[0].Tracker.GetByKey("ann").DistinctBy(presence => presence.LoginStamp));
        await tracked.CallAsync("Echo", "still open");
        await JoinAsync(apps[0], Phone, topic);
        await Task.WhenAll(tracked.CloseErrorAsync(), second.CloseErrorAsync());
    }

    [Fact]
    public async Task The_ID_of_another_user_supersedes_nothing_even_under_the_same_key()
    {
        var app = await StartAsync(policy: null);
        await JoinAsync(app, $"{Phone}.1");

        await (await ConnectAsync(app, $"{Phone}.{int.MaxValue}", user: "eve")).JoinAsync(Room, "ann");

        Assert.Equal(2, app.Tracker.GetByKey("ann").Count);
    }

    [Fact]
    public async Task The_last_connection_wins_among_equal_attempts_on_any_carrier_transport_and_spelling_of_the_path()
    {
        var app = await StartAsync(policy: null);
        await JoinAsync(app, $"{Phone}.1");
        await using var polling = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(app.Url, $"/HUBS/presence?user=ann&presence_client={Phone}.1"), HttpTransportType.LongPolling)
            .Build();
        await polling.StartAsync().InTime();
        var calling = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{app.Hub}?user=ann")));
        await calling.CallAsync("IdentifyPresenceClient", $"{Phone}.1");

        Assert.Equal(await polling.InvokeAsync<string>("Join", Room, "ann", new { }).InTime(), Assert.Single(app.Tracker.List(Room)).Ref);
        Assert.Equal(await calling.JoinAsync(Room, "ann"), Assert.Single(app.Tracker.List(Room)).Ref);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(ConnectionsPerKeyPolicy.CloseOldest)]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task An_ID_that_arrives_after_a_join_covers_that_presence(ConnectionsPerKeyPolicy? policy)
    {
        var apps = await StartTwoAsync(policy);
        var old = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{apps[0].Hub}?user=ann")));
        await old.JoinAsync(Room, "ann", new { status = "busy" });
        await Expect.UntilAsync(() => apps[1].Tracker.IsOnline("ann"), "the join to replicate");
        var (before, watcher) = (Assert.Single(apps[1].Tracker.List(Room)), await WatchAsync(apps[1]));

        await old.CallAsync("IdentifyPresenceClient", $"{Phone}.1");

        Assert.Equal(["ann"], (await watcher.NextDiffAsync()).Joins);
        Assert.Equal($"{before.Meta}", $"{Assert.Single(apps[1].Tracker.List(Room)).Meta}");
        await JoinAsync(apps[1], $"{Phone}.2");
        Assert.Equal(before.LoginStamp, Assert.Single(apps[1].Tracker.List(Room)).LoginStamp);
    }

    [Fact]
    public async Task A_malformed_or_second_ID_is_rejected_with_its_cause()
    {
        var app = await StartAsync(policy: null);
        var client = await ConnectAsync(app, Phone);

        await client.AssertRejectedAsync("Invalid attempt number '-1'", "IdentifyPresenceClient", $"{Phone}.-1");
        await client.AssertRejectedAsync("Invalid login place 'a b'", "IdentifyPresenceClient", $"{Phone}.1.a b");
        await client.AssertRejectedAsync("another client ID", "IdentifyPresenceClient", Laptop);
        var error = await (await ConnectAsync(app, "undefined")).CloseErrorAsync();
        Assert.Contains("Invalid client ID 'undefined'", error!.Message, StringComparison.Ordinal);
    }

    private async Task<HubApp[]> StartTwoAsync(ConnectionsPerKeyPolicy? policy)
    {
        var first = await StartAsync(policy);
        return [first, await StartAsync(policy, first)];
    }

    /// <param name="policy">Applies to a limit of one device in one topic. Null for no limits.</param>
    private async Task<HubApp> StartAsync(ConnectionsPerKeyPolicy? policy, HubApp? first = null) =>
        DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                "presence.leave-grace = 0 s",
                first,
                add: services => UsersHub.AddTo(services),
                map: UsersHub.Map,
                configure: options =>
                {
                    options.AllowOtherKeys = true;
                    if (policy is { } chosen)
                        (options.ConnectionsPerKeyMax, options.TopicsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, 1, chosen);
                },
                authorizer: new OpenAuthorizer()
            )
        );

    private async Task<SignalRClient> ConnectAsync(HubApp app, string identity, string user = "ann") =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{app.Hub}?user={user}&presence_client={identity}")));

    private async Task<SignalRClient> JoinAsync(HubApp app, string identity, string topic = Room)
    {
        var client = await ConnectAsync(app, identity);
        await client.JoinAsync(topic, "ann");
        return client;
    }

    private async Task<SignalRClient> WatchAsync(HubApp app)
    {
        var watcher = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await watcher.CallAsync("Watch", Room);
        Assert.Equal(["ann"], (await watcher.NextAsync()).Keys);
        return watcher;
    }
}
