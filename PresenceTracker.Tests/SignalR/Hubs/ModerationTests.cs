using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Kicks and bans, including those of users who are connected to another server.</summary>
public sealed class ModerationTests() : HubTest(count: 2, "presence.leave-grace = 1 h", HubApp.SignInByQuery)
{
    private Tracker Moderator => App.Tracker;

    [Fact]
    public async Task A_kicked_user_receives_the_reason_and_leaves_without_a_grace_period()
    {
        await using var ann = await SignalRClient.ConnectAsync(Other);
        await ann.JoinAsync(Room, "ann");
        await ann.JoinAsync("room:2", "ann");
        using var socket = await SocketClient.ConnectAsync(Other.Url);
        await socket.SendAsync($$$"""["1","1","{{{Room}}}","phx_join",{"key":"ann","meta":{}}]""");
        await Expect.UntilAsync(() => App.Tracker.GetByKey("ann").Count == 3, "ann to have three presences");

        var result = await Moderator.DisconnectAsync("ann", "spam");

        Assert.Equal((3, 0), (result.Count, result.Unanswered.Count));
        Assert.Contains("spam", (await ann.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        List<string> frames = [];
        while (await socket.ReadAsync() is { } frame)
            frames.Add(frame);
        Assert.Contains($$"""["1","1","{{Room}}","phx_close",{"reason":"spam","code":"Disconnected"}]""", frames);
        await Expect.UntilAsync(() => !App.Tracker.IsOnline("ann"), "ann to be gone, whatever the leave grace");
    }

    [Fact]
    public async Task A_member_can_send_during_a_shard_restart_but_not_after_removal_from_the_topic()
    {
        await using var bob = await SignalRClient.ConnectAsync(App);
        await bob.JoinAsync(Room, "bob");
        await bob.CallAsync("SendToTopic", Room, "new_msg", 0);
        await App.BreakShardAsync(StableHash.ShardOf(Room, App.Tracker.Settings.ShardCount), crashes: 1);
        for (var n = 1; n <= 100; n++)
            await bob.CallAsync("SendToTopic", Room, "new_msg", n);

        using var removed = await App.Http.DeleteAsync($"/api/presences?topic={Room}&key=bob");

        Assert.Equal(HttpStatusCode.OK, removed.StatusCode);
        await bob.AssertRejectedAsync("Join the topic before you send", "SendToTopic", Room, "new_msg", 101);
        await bob.JoinAsync(Room, "bob");
        await bob.CallAsync("SendToTopic", Room, "new_msg", 102);
    }

    [Fact]
    public async Task Kicks_and_global_bans_close_authenticated_connections_that_have_no_presence()
    {
        await using var dan = await ConnectAsync(Other, "dan");
        await using var eve = await ConnectAsync(Other, "eve");
        await Moderator.BanAsync("dan", TimeSpan.FromMinutes(5), topic: Room);
        await dan.CallAsync("List", "room:2");
        using var page = await SocketClient.ConnectAsync(Other.Url, "?vsn=2.0.0&user=dan");
        await page.SendAndExpectAsync(
            """["1","1","realtime:1","phx_join",{"config":{"presence":{"enabled":false}}}]""",
            """["1","1","realtime:1","phx_reply",{"status":"ok","response":{"postgres_changes":[]}}]"""
        );

        var removed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        App.Tracker.UserRemoved += (_, _) => removed.TrySetResult();
        var result = await Moderator.DisconnectAsync("dan", "please read the rules");

        Assert.Equal((0, 0), (result.Count, result.Unanswered.Count));

        Assert.Contains("please read the rules", (await dan.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        while (await page.ReadAsync() is not null)
        {
            // Discard frames until the server closes the socket.
        }

        // A node closes connections after the call has returned, which could hit a new one.
        await removed.Task.InTime();
        await using var again = await ConnectAsync(Other, "dan");
        await using var here = await ConnectAsync(App, "dan");

        // SignalR completes the handshake before the hub registers the connection, so wait for a call to return.
        foreach (var connected in (SignalRClient[])[again, here])
            await connected.CallAsync("List", "room:2");
        await Moderator.BanAsync("dan", TimeSpan.FromMinutes(5), "spam");
        Assert.Contains("spam", (await again.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        Assert.Contains("spam", (await here.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        await eve.CallAsync("List", Room);
    }

    [Fact]
    public async Task Taking_over_a_ban_does_not_close_connections_opened_after_the_ban()
    {
        var enforced = NextBanEnforcedAsync(Other);
        await Moderator.BanAsync("dan", TimeSpan.FromMinutes(5), "spam");
        await enforced.InTime();
        await using var dan = await ConnectAsync(Other, "dan");
        await dan.AssertRejectedAsync("banned until", "IsOnline", (object)new[] { "ann" });

        await App.Tracker.LeaveAsync().InTime();

        await Other.Tracker.TrackAsync(Room, "eve", Owner.Connection("c1"));
        Other.Node.System.LoadBan("eve", "spam");
        await Expect.UntilAsync(() => !Other.Tracker.IsOnline("eve"), "a later ban to be enforced");
        await dan.AssertRejectedAsync("banned until", "IsOnline", (object)new[] { "ann" });
    }

    [Fact]
    public async Task A_plain_SignalR_client_reconnects_after_a_kick_or_topic_ban_but_not_after_a_global_ban()
    {
        await using var cas = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(Other.Hub, "?user=cas"))
            .WithAutomaticReconnect([TimeSpan.Zero])
            .Build();
        using var reconnected = new SemaphoreSlim(0);
        var (lost, closed) = (new ConcurrentQueue<string?>(), new TaskCompletionSource<Exception?>());
        cas.Reconnecting += error =>
        {
            lost.Enqueue(error?.Message);
            return Task.CompletedTask;
        };
        cas.Reconnected += _ => Task.FromResult(reconnected.Release());
        cas.Closed += error => Task.FromResult(closed.TrySetResult(error));
        await cas.StartAsync().InTime();
        await cas.InvokeAsync("Join", Room, "cas", null).InTime();
        await Expect.UntilAsync(() => App.Tracker.IsOnline("cas"), "cas to be online");

        await Moderator.BanAsync("cas", TimeSpan.FromMinutes(5), "spam", topic: Room);

        await reconnected.WaitAsync().InTime();
        // SignalR raises Reconnecting and Reconnected on the thread pool, in no particular order.
        await Expect.UntilAsync(() => !lost.IsEmpty, "Reconnecting to be raised");
        Assert.Contains("spam", Assert.Single(lost), StringComparison.Ordinal);
        // The request to disconnect him can reach the other node before the ban does.
        await Expect.UntilAsync(() => Other.Tracker.FindBan(Room, "cas") is not null, "the ban to be known");
        await cas.InvokeAsync("Join", "lobby", "cas", null).InTime();
        Assert.Contains(
            "banned until",
            (await Assert.ThrowsAsync<HubException>(() => cas.InvokeAsync("Join", Room, "cas", null))).Message,
            StringComparison.Ordinal
        );
        await Moderator.DisconnectAsync("cas");
        await reconnected.WaitAsync().InTime();
        await cas.InvokeAsync("Join", "lobby", "cas", null).InTime();

        await Other.Tracker.BanAsync("cas", TimeSpan.FromMinutes(5), "more spam");
        Assert.Contains("more spam", (await closed.Task.InTime())!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ban_counts_all_removed_presences_whichever_node_enforces_it_first()
    {
        for (var n = 0; n < 20; n++)
        {
            var key = $"ann {n}";
            await App.Tracker.TrackAsync(Room, key, Owner.Connection($"a{n}"));
            await Other.Tracker.TrackAsync(Room, key, Owner.Connection($"b{n}"));
            await Expect.UntilAsync(() => App.Tracker.GetByKey(key).Count == 2, "both presences to be listed");

            Assert.Equal(2, (await Moderator.BanAsync(key, TimeSpan.FromMinutes(5))).Count);
        }
    }

    /// <summary>After reconnecting, a Phoenix client rejoins every channel that the server did not close.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_kick_rejects_and_closes_running_and_queued_socket_joins(bool hasQueuedJoins)
    {
        var authorizer = new HangingAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer);
        using var socket = await SocketClient.ConnectAsync(app.Url);

        // The authorizer blocks the silent topics. The second join of one of them waits behind the first.
        string[] topics = [Room, "silent", .. hasQueuedJoins ? (string[])["silent", "silent:2"] : []];
        foreach (var (n, topic) in topics.Index())
        {
            await socket.SendAsync($$"""["{{n}}","{{n}}","{{topic}}","phx_join",{"key":"ann"}]""");
        }

        // The two replies show that the first join has finished and that the server has read the others.
        await socket.SendAsync("""[null,"9","phoenix","heartbeat",{}]""");
        await socket.ReadRepliesAsync(2);
        await authorizer.Asked.InTime();
        await app.Tracker.DisconnectAsync("ann", "spam");

        List<string> frames = [];
        while (!frames.Exists(frame => frame.Contains("silent", StringComparison.Ordinal)))
            frames.Add((await socket.ReadAsync())!);
        if (hasQueuedJoins)
            authorizer.Answer.SetResult();
        while (await socket.ReadAsync() is { } frame)
            frames.Add(frame);
        Assert.All(topics.Index(), join =>
            Assert.Contains(
                $$"""["{{join.Index}}","{{join.Index}}","{{join.Item}}","phx_close",{"reason":"spam","code":"Disconnected"}]""",
                frames
            )
        );

        // The error reply must precede the close, or phoenix.js retries the join forever.
        Assert.All(topics.Index().Skip(1), join =>
        {
            var refusal = frames.IndexOf(
                $$$"""["{{{join.Index}}}","{{{join.Index}}}","{{{join.Item}}}","phx_reply",{"status":"error","response":{"reason":"spam","code":"Disconnected"}}]"""
            );
            Assert.InRange(
                refusal,
                0,
                frames.FindIndex(frame => frame.Contains($"\"{join.Index}\",\"{join.Item}\",\"phx_close\"", StringComparison.Ordinal))
            );
        });
    }

    [Fact]
    public async Task A_banned_user_receives_the_expiry_and_reason_until_the_ban_is_lifted()
    {
        await using var ann = await SignalRClient.ConnectAsync(Other);
        await ann.JoinAsync(Room, "ann");
        await Expect.UntilAsync(() => App.Tracker.IsOnline("ann"), "ann to be there");

        await Moderator.BanAsync("ann", TimeSpan.FromHours(48), "spam");

        await ann.CloseErrorAsync();
        await Expect.UntilAsync(() => Other.Tracker.FindBan(Room, "ann") is not null, "the ban to be known");
        Assert.Matches(@"banned until \d{4}-\d\d-\d\d \d\d:\d\d UTC: spam", await RefusalAsync(Other, Room, "ann"));
        await Expect.UntilAsync(() => !App.Tracker.IsOnline("ann"), "her leave to be known");

        // The ban also applies to HTTP writes, and clients cannot query which users are banned.
        await Problem.AssertAsync(await Other.Http.PutAsync($"/api/topics/{Room}/presences/ann", null), HttpStatusCode.Forbidden);
        await using var curious = await SignalRClient.ConnectAsync(Other);
        await curious.GetRejectionAsync("IsOnline", (object)new[] { "banned:ann" });

        await Other.Tracker.UnbanAsync("ann");
        await using var again = await SignalRClient.ConnectAsync(Other);
        await again.JoinAsync(Room, "ann");
    }

    [Fact]
    public async Task A_ban_without_a_reason_is_enforced_even_after_a_ban_with_an_oversized_reason()
    {
        await Assert.ThrowsAsync<LimitExceededException>(() => Moderator.BanAsync("ann", TimeSpan.FromMinutes(5), new string('x', 257)));
        Assert.Null(App.Tracker.FindBan(Room, "ann"));
        await Other.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));
        await Other.Tracker.TrackAsync(Room, "ben", Owner.Connection("c2"));

        Other.Node.System.LoadBan("ann", new string('x', 257));
        Other.Node.System.LoadBan("ben", reason: "");

        await Expect.UntilAsync(() => !Other.Tracker.IsOnline("ben"), "ben to be gone");
        await Moderator.BanAsync("cid", TimeSpan.FromMinutes(5));
        await Expect.UntilAsync(() => App.Tracker.FindBan(Room, "cid") is not null, "cid to be banned");
    }

    [Fact]
    public async Task A_ban_during_authorization_rejects_the_join()
    {
        var authorizer = new HangingAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer);
        await using var ann = await SignalRClient.ConnectAsync(app);
        var refusal = ann.GetRejectionAsync("Join", "silent", "ann", null);
        await authorizer.Asked.InTime();

        var enforced = NextBanEnforcedAsync(app);
        await app.Tracker.BanAsync("ann", TimeSpan.FromMinutes(5));
        await enforced.InTime();
        authorizer.Answer.SetResult();

        Assert.Contains("banned until", await refusal, StringComparison.Ordinal);
        Assert.False(app.Tracker.IsOnline("ann"));
    }

    /// <summary>The ban is written directly and arrives by replication, so only the receiving node can remove the user.</summary>
    [Fact]
    public async Task A_user_who_joined_before_a_ban_was_replicated_is_removed()
    {
        await Other.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));

        App.Node.System.LoadBan("ann", "spam");

        await Expect.UntilAsync(() => !Other.Tracker.IsOnline("ann"), "ann to be gone");
    }

    [Fact]
    public async Task A_node_at_its_presence_limit_accepts_bans()
    {
        await using var full = await HubApp.StartInMemoryAsync("presence.limits.presences = 1");
        await full.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));

        await full.Tracker.BanAsync("ben", TimeSpan.FromMinutes(5));

        Assert.Contains("banned until", await RefusalAsync(full, Room, "ben"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ban_outlives_its_node()
    {
        await Moderator.BanAsync("ann", TimeSpan.FromHours(48), "spam");

        await App.StopAsync();

        await Expect.UntilAsync(() => Other.Tracker.Nodes.Count == 1, "the moderator's node to leave");
        Assert.Contains("spam", await RefusalAsync(Other, Room, "ann"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ban_survives_on_a_node_without_SignalR_when_the_only_web_server_stops()
    {
        await using var web = await HubApp.StartInMemoryAsync();
        await using var game = PresenceNode.Start(
            new PresenceTrackerOptions { Seeds = { web.Tracker.Self.Address }, Hocon = "akka.loglevel = WARNING" + InMemoryTransport.Hocon }
        );
        await game.Tracker.Ready.InTime();
        await web.Tracker.BanAsync("ann", TimeSpan.FromHours(48), "spam");
        await Expect.UntilAsync(() => game.Tracker.FindBan(Room, "ann") is not null, "the game server to know the ban");

        await web.StopAsync();

        await Expect.UntilAsync(() => game.Tracker.Nodes.Count == 1, "the web server to leave");
        await using var next = await HubApp.StartInMemoryAsync($"presence.seeds = [\"{game.Tracker.Self.Address}\"]");
        Assert.Contains("spam", await RefusalAsync(next, Room, "ann"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ban_expires_according_to_the_clock_of_the_node()
    {
        var clock = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddPresenceTracker(options => options.TimeProvider = clock)
        );
        await app.Tracker.BanAsync("ann", TimeSpan.FromMinutes(5));
        Assert.Contains("banned until 2000-01-01 00:05 UTC", await RefusalAsync(app, Room, "ann"), StringComparison.Ordinal);

        clock.Advance(TimeSpan.FromMinutes(6));

        await using var ann = await SignalRClient.ConnectAsync(app);
        await ann.JoinAsync(Room, "ann");
    }

    [Fact]
    public async Task A_topic_ban_does_not_affect_other_topics_or_users()
    {
        await Moderator.BanAsync("ann", TimeSpan.FromMinutes(5), topic: Room);
        await Expect.UntilAsync(() => Other.Tracker.FindBan(Room, "ann") is not null, "the ban to be known");

        Assert.Contains("banned until", await RefusalAsync(Other, Room, "ann"), StringComparison.Ordinal);
        await using var ann = await SignalRClient.ConnectAsync(Other);
        await ann.JoinAsync("room:2", "ann");
        await using var ben = await SignalRClient.ConnectAsync(Other);
        await ben.JoinAsync(Room, "ben");
        Assert.Contains(
            "The topic 'presence:bans' is reserved.",
            await RefusalAsync(Other, "presence:bans", "banned:ben"),
            StringComparison.Ordinal
        );
        await Assert.ThrowsAsync<LimitExceededException>(() => Moderator.BanAsync("ann", TimeSpan.Zero));
    }

    [Fact]
    public async Task A_removal_raises_ConnectionRemoved_on_the_node_that_owns_the_connection()
    {
        var removed = new TaskCompletionSource<(string, string)>();
        Other.Tracker.ConnectionRemoved += (id, reason) => removed.TrySetResult((id, reason));
        await Other.Tracker.TrackAsync(Room, "ann", Owner.Connection("tcp 7"));
        await Expect.UntilAsync(() => App.Tracker.IsOnline("ann"), "ann to be there");

        await App.Tracker.RemoveAsync(App.Tracker.GetByKey("ann"), "cheats", disconnect: true);

        Assert.Equal(("tcp 7", "cheats"), await removed.Task.InTime());
    }

    /// <summary>In the opposite order, a client that reconnects between the two events would be kicked twice.</summary>
    [Fact]
    public async Task A_kick_reports_the_user_before_the_connections()
    {
        var events = new ConcurrentQueue<string>();
        Other.Tracker.UserRemoved += (id, reason) => events.Enqueue($"user {id}: {reason}");
        Other.Tracker.ConnectionRemoved += (id, reason) => events.Enqueue($"connection {id}: {reason}");
        await Other.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));
        await Expect.UntilAsync(() => App.Tracker.IsOnline("ann"), "ann to be there");

        await Moderator.DisconnectAsync("ann", "spam");

        await Expect.UntilAsync(() => events.Count == 2, "both events");
        Assert.Equal(["user ann: spam", "connection c1: spam"], events);
    }

    [Fact]
    public async Task A_connection_is_closed_once_when_all_of_its_presences_have_ended()
    {
        var listed = new ConcurrentQueue<int>();
        App.Tracker.ConnectionRemoved += (_, _) => listed.Enqueue(App.Tracker.GetByKey("ann").Count);
        await App.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, 1_500).Select(i => new TrackRequest($"room:{i}", "ann", Owner.Connection("tcp 7"), Meta.Empty)),
        ]);

        Assert.Equal(1_500, (await App.Tracker.RemoveAsync(App.Tracker.GetByKey("ann"), disconnect: true)).Count);

        await Expect.UntilAsync(() => !listed.IsEmpty, "ConnectionRemoved to be raised");
        Assert.Equal([0], listed);
    }

    /// <summary>Completes when the node has enforced the next ban. <c>FindBan</c> returns the ban before that.</summary>
    private static Task NextBanEnforcedAsync(HubApp app)
    {
        var enforced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.Tracker.BanChanged += (_, _) => enforced.TrySetResult();
        return enforced.Task;
    }

    private static Task<SignalRClient> ConnectAsync(HubApp app, string user) =>
        SignalRClient.ConnectAsync(new Uri(app.Hub, "?user=" + user));

    private static async Task<string> RefusalAsync(HubApp app, string topic, string key)
    {
        await using var client = await SignalRClient.ConnectAsync(app);
        return await client.GetRejectionAsync("Join", topic, key, null);
    }
}
