namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>
/// The events that hub clients, socket clients and friends lists on two nodes receive when a user reloads or closes a page.
/// </summary>
public sealed class PageReloadTests(GraceNodes nodes) : WebServerTest, IClassFixture<GraceNodes>
{
    // One hub client, one socket client and one friends list.
    private const int WatchersPerNode = 3;

    private readonly string _room = nodes.NewTopic();
    private readonly Owner _owner = Owner.Lease(TimeSpan.FromHours(1));
    private readonly List<SignalRClient> _hubClients = [];
    private readonly List<SignalRClient> _friends = [];
    private readonly List<SocketClient> _sockets = [];

    // Keys are unique per test, because friends lists span all topics.
    private string Alice => $"alice of {_room}";

    private string Last => $"last of {_room}";

    public override async Task InitializeAsync()
    {
        foreach (var node in new[] { nodes.Long, nodes.Short })
        {
            _hubClients.Add(DisposeAfterTest(await SignalRClient.ConnectAsync(node)));
            _sockets.Add(DisposeAfterTest(await SocketClient.ConnectAsync(node.Url)));
            _friends.Add(DisposeAfterTest(await SignalRClient.ConnectAsync(node)));
        }

        await nodes.Long.Tracker.TrackAsync(_room, "first", _owner);
        await Expect.UntilAsync(() => nodes.Short.Tracker.List(_room).Contains("first"), "both nodes list the first");
        await _hubClients[0].JoinAndReadStateAsync(_room, "watcher");
        await Expect.UntilAsync(() => nodes.Short.Tracker.List(_room).Contains("watcher"), "both nodes list the watcher");
        await _hubClients[1].CallAsync("Join", _room, "watcher", null);
        await _hubClients[1].NextAsync();
        Assert.Equal(["watcher"], (await _hubClients[0].NextDiffAsync()).Joins);
        foreach (var socket in _sockets)
        {
            await socket.JoinAsync(_room);
        }

        foreach (var friend in _friends)
        {
            await friend.CallAsync("SubscribeKeys", (object)new[] { Alice, Last });
            Assert.Equal("[]", (await friend.NextAsync()).Data.GetRawText());
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_reload_sends_only_a_join_of_the_new_meta_and_a_leave_of_the_old_one(bool isSocket, bool usesOtherNode)
    {
        var first = await OpenTabAsync(nodes.Long, isSocket);
        var before = Assert.Single(nodes.Long.Tracker.GetByKey(_room, Alice)).Ref;
        await SeenByAllAsync([before], []);
        await AssertCameOnlineAsync(Alice);

        await first.DisposeAsync();

        // If the new tab joined before the node noticed the disconnect, the old presence would stay for the whole leave grace.
        await nodes.WaitForDisconnectsAsync(connectionsLeft: WatchersPerNode);
        await using var second = await OpenTabAsync(usesOtherNode ? nodes.Short : nodes.Long, isSocket);

        foreach (var next in Watchers())
        {
            // The leave may arrive with the join or after it, but never before it.
            var message = await next();
            var (joined, left) = (message.JoinedRefs.ToList(), message.LeftRefs.ToList());
            Assert.Equal([Alice], joined.Select(meta => meta.Key));
            Assert.NotEqual(before, joined[0].Ref);
            left.AddRange(left.Count == 0 ? (await AssertNoJoins(next)).LeftRefs : []);
            Assert.Equal([(Alice, before)], left);
        }

        await AssertNoOtherEventsAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Closing_a_tab_sends_one_leave_after_the_grace_period(bool isSocket)
    {
        var tab = await OpenTabAsync(nodes.Short, isSocket);
        var meta = Assert.Single(nodes.Short.Tracker.GetByKey(_room, Alice)).Ref;
        await SeenByAllAsync([meta], []);
        await AssertCameOnlineAsync(Alice);

        var closed = Stopwatch.GetTimestamp();
        await tab.DisposeAsync();

        await SeenByAllAsync([], [meta]);
        var held = Stopwatch.GetElapsedTime(closed);
        Assert.True(held >= GraceNodes.ShortGrace, $"it was held for {held}");
        foreach (var friend in _friends)
        {
            Assert.Equal($$"""{"online":[],"offline":["{{Alice}}"]}""", (await friend.NextAsync()).Data.GetRawText());
        }

        await AssertNoOtherEventsAsync();
    }

    private static async Task<HubEvent> AssertNoJoins(Func<Task<HubEvent>> next)
    {
        var message = await next();
        Assert.Empty(message.Joins);
        return message;
    }

    private async Task<IAsyncDisposable> OpenTabAsync(HubApp node, bool isSocket)
    {
        if (isSocket)
        {
            var socket = await SocketClient.ConnectAsync(node.Url);
            await socket.SendAsync($$"""["1","1","{{_room}}","phx_join",{"key":"{{Alice}}"}]""");
            Assert.Contains("\"status\":\"ok\"", await socket.ReadAsync(), StringComparison.Ordinal);
            return socket;
        }

        var client = await SignalRClient.ConnectAsync(node);
        await client.JoinAsync(_room, Alice);
        return client;
    }

    /// <summary>One function for each hub and socket client in the room, which reads that client's next event.</summary>
    private IEnumerable<Func<Task<HubEvent>>> Watchers() =>
        [
            .. _hubClients.Select(client => new Func<Task<HubEvent>>(client.NextAsync)),
            .. _sockets.Select(socket => new Func<Task<HubEvent>>(async () =>
            {
                var frame = JsonDocument.Parse((await socket.ReadRawAsync())!).RootElement;
                return new HubEvent(frame[3].GetString()!, frame[2].GetString()!, frame[4]);
            })),
        ];

    /// <summary>Asserts that every watcher's next diff has exactly these refs of Alice.</summary>
    private async Task SeenByAllAsync(string[] joined, string[] left)
    {
        foreach (var next in Watchers())
        {
            var message = await next();
            Assert.Equal(joined.Select(meta => (Alice, meta)), message.JoinedRefs);
            Assert.Equal(left.Select(meta => (Alice, meta)), message.LeftRefs);
        }
    }

    private async Task AssertCameOnlineAsync(string key)
    {
        foreach (var friend in _friends)
        {
            Assert.Equal($$"""{"online":["{{key}}"],"offline":[]}""", (await friend.NextAsync()).Data.GetRawText());
        }
    }

    /// <summary>Tracks a marker key and asserts that its join is every watcher's next event.</summary>
    private async Task AssertNoOtherEventsAsync()
    {
        await nodes.Long.Tracker.TrackAsync(_room, Last, _owner);
        foreach (var next in Watchers())
        {
            var message = await next();
            Assert.Equal([Last], message.Joins);
            Assert.Empty(message.Leaves);
        }

        await AssertCameOnlineAsync(Last);
    }
}
