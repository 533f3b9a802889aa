namespace PresenceTracker.Tests.Host.Api;

/// <summary>How a node responds before it has synchronized with its seed. The seed is suspended until each test resumes it.</summary>
public sealed class NotReadyTests : WebServerTest
{
    private static readonly object Alice = new[] { "alice" };

    private HostNode _seed = null!;
    private HostNode _joiner = null!;
    private IInternalActorRef _supervisor = null!;

    public override async Task InitializeAsync()
    {
        _seed = DisposeAfterTest(await HostNode.StartAsync());
        await _seed.PutAsync(Room, "alice");
        _supervisor = (IInternalActorRef)await _seed.Node.System.ActorSelection("/system/presence").ResolveOne(Expect.WaitTimeout);
        _supervisor.Suspend();
        _joiner = DisposeAfterTest(await HostNode.StartUnreadyAsync("--wait-for-peers", "off", "--seeds", _seed.Tracker.Self.Address));
    }

    [Fact]
    public async Task Reads_get_503_and_event_streams_wait_until_the_node_is_ready()
    {
        foreach (var path in (string[])[HostNode.PathOf(Room, "presences"), HostNode.PathOf(Room, "count"), "/api/keys/alice"])
        {
            using var refused = await _joiner.Http.GetAsync(path);
            await Problem.AssertAsync(refused, HttpStatusCode.ServiceUnavailable);
            Assert.Equal(TimeSpan.FromSeconds(1), refused.Headers.RetryAfter?.Delta);
        }

        await using var events = await _joiner.WatchAsync(Room);
        var state = events.NextAsync("presence_state");
        Assert.False(state.IsCompleted, "the state came before the node was ready");

        _supervisor.Resume(null);

        Assert.Contains("alice", await state);
        Assert.Contains("alice", await _joiner.GetAsync(HostNode.PathOf(Room, "presences")));
    }

    [Fact]
    public async Task Leases_are_served_at_once_and_a_message_waits_until_the_node_is_ready()
    {
        var message = _joiner.Http.PostAsync(HostNode.PathOf(Room, "messages"), new StringContent("{}"));
        await _joiner.PutAsync(Room, "bob");
        using var untracked = await _joiner.Http.DeleteAsync(HostNode.PathOf(Room, "bob", ""));
        Assert.Equal(HttpStatusCode.NoContent, untracked.StatusCode);

        _supervisor.Resume(null);

        using var published = await message;
        Assert.Equal(HttpStatusCode.NoContent, published.StatusCode);
    }

    [Fact]
    public async Task A_node_that_waits_for_peers_gives_the_reason_at_once_on_every_route_except_its_list_of_nodes()
    {
        const string Reason = "The node is waiting for peers";
        var waiting = DisposeAfterTest(await HostNode.StartUnreadyAsync("--wait-for-peers", "--seeds", _seed.Tracker.Self.Address));
        var operations = await ApiOperation.ListAsync(waiting);

        foreach (var operation in operations.Where(operation => operation.Id != "ListNodes"))
        {
            using var response = await operation.SendAsync(waiting, operation.Needed);
            Assert.Equal(
                (operation.Id, operation.IsStream ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, true),
                (operation.Id, response.StatusCode, (await response.Content.ReadAsStringAsync().InTime()).Contains(Reason))
            );
        }

        using var broadcast = await waiting.Http.PostAsJsonAsync("/realtime/v1/api/broadcast/room/events/wave", Alice);
        Assert.Contains(Reason, (string)(await Problem.AssertAsync(broadcast, HttpStatusCode.ServiceUnavailable))["detail"]!);
        Assert.NotEmpty((await waiting.GetAsync("/api/nodes"))["nodes"]!.AsArray());

        _supervisor.Resume(null);

        await waiting.Tracker.Ready.InTime();
        foreach (var operation in operations)
        {
            using var response = await operation.SendAsync(waiting, operation.Needed);
            Assert.True(response.IsSuccessStatusCode, $"{operation.Id}: {response.StatusCode}");
        }
    }

    [Theory]
    [InlineData("/health/ready")]
    [InlineData("/api/topics/room/presences")]
    [InlineData("/api/topics/room/events")]
    public async Task A_node_that_waits_for_peers_names_them_only_to_a_caller_with_the_API_key(string path)
    {
        var (seed, key) = (_seed.Tracker.Self.Address, new string('k', 32));
        var waiting = DisposeAfterTest(
            await HostNode.StartUnreadyAsync("--seeds", seed, "--api-key", key, "--hub-allow-anonymous", "true")
        );
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!(await ReadAsync(key)).Contains(seed))
            await poll.WaitForNextTickAsync(timeout.Token);

        var anonymous = await ReadAsync(bearer: null);
        _supervisor.Resume(null);

        Assert.Contains("waiting for peers", anonymous);
        Assert.DoesNotContain(seed, anonymous);

        async Task<string> ReadAsync(string? bearer)
        {
            waiting.Http.DefaultRequestHeaders.Authorization = bearer is null ? null : new("Bearer", bearer);
            using var response = await waiting.Http.GetAsync(path);
            return await response.Content.ReadAsStringAsync().InTime();
        }
    }

    [Fact]
    public async Task A_hub_join_is_tracked_at_once_and_hub_reads_wait_until_the_node_is_ready()
    {
        await using var bob = await ConnectAsync();
        await using var counting = await ConnectAsync();
        await using var listing = await ConnectAsync();
        await using var asking = await ConnectAsync();
        await using var watching = await ConnectAsync();

        await bob.JoinAsync(Room, "bob");
        await counting.CallAsync("WatchCount", Room);
        var list = listing.CallAsync("List", Room);
        var online = asking.CallAsync("IsOnline", Alice);
        var watch = watching.CallAsync("SubscribeKeys", Alice);
        Assert.Equal(["bob"], _joiner.Tracker.List(Room).Keys);

        _supervisor.Resume(null);

        Assert.Equal(["alice", "bob"], (await bob.NextAsync()).Keys.Order());
        Assert.Equal("""{"keys":2,"metas":2}""", (await counting.NextAsync()).Data.GetRawText());
        Assert.True((await list).TryGetProperty("alice", out _));
        Assert.Equal("""{"alice":true}""", (await online).GetRawText());
        await watch;
        Assert.Equal("""["alice"]""", (await watching.NextAsync()).Data.GetRawText());
    }

    /// <summary>Otherwise a user who reconnects to a server that has just started would appear to leave.</summary>
    [Fact]
    public async Task A_pending_friends_subscription_does_not_delay_a_join()
    {
        await using var bob = await ConnectAsync();
        await bob.CallAsync("SubscribeKeys", Alice);
        await bob.JoinAsync(Room, "bob");
        Assert.Equal(["bob"], _joiner.Tracker.List(Room).Keys);

        _supervisor.Resume(null);

        HubEvent[] received = [await bob.NextAsync(), await bob.NextAsync()];
        Assert.Contains(received, message => message.Name == HubEvent.KeysState && message.Data.GetRawText() == """["alice"]""");
    }

    private Task<SignalRClient> ConnectAsync() => SignalRClient.ConnectAsync(_joiner);
}
