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
        _joiner = DisposeAfterTest(await HostNode.StartUnreadyAsync("--seeds", _seed.Tracker.Self.Address));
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
