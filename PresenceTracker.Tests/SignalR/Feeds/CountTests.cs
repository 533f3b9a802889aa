using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>Clients that receive a topic's counts instead of its members.</summary>
public sealed class CountTests() : HubTest(hocon: $"presence.shards = {Shards}", configure: options => options.CountInterval = Interval)
{
    private const int JoinCount = 500;
    private const int Shards = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Owner _owner = Owner.Lease(TimeSpan.FromHours(1));
    private SignalRClient _client = null!;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _client = DisposeAfterTest(await SignalRClient.ConnectAsync(App));
    }

    [Fact]
    public async Task Many_joins_produce_at_most_one_count_per_interval()
    {
        var time = new FakeTimeProvider();
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(add: HubApp.BatchingClock(time), configure: options => options.CountInterval = Interval)
        );
        _client = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await _client.CallAsync("WatchCount", Room);
        Assert.Equal((0, 0), await NextCountAsync());

        for (var n = 0; n < JoinCount; n++)
        {
            await app.Tracker.TrackAsync(Room, $"user {n % (JoinCount / 2)}", Owner.Connection($"c{n}"));
        }

        time.Advance(Interval);
        Assert.Equal((JoinCount / 2, JoinCount), await NextCountAsync());
    }

    [Fact]
    public async Task A_client_that_joins_while_watching_the_count_is_listed_and_receives_only_counts()
    {
        await _client.CallAsync("WatchCount", Room);
        await _client.JoinAsync(Room, "ann");
        await ReadUntilCountAsync((1, 1));
        await App.Tracker.TrackAsync(Room, "bob", _owner);
        await ReadUntilCountAsync((2, 2));
        await _client.CallAsync("Update", Room, new { away = true });
        Assert.Equal("""{"away":true}""", Assert.Single(App.Tracker.GetByKey(Room, "ann")).Meta.ToString());

        await _client.CallAsync("Leave", Room);

        Assert.Equal(["bob"], App.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task A_client_can_switch_from_the_member_list_to_counts_and_back()
    {
        await _client.JoinAndReadStateAsync(Room, "ann");
        await _client.CallAsync("WatchCount", Room);
        Assert.Equal((1, 1), await NextCountAsync());
        await App.Tracker.TrackAsync(Room, "bob", _owner);
        Assert.Equal((2, 2), await NextCountAsync());

        await _client.CallAsync("Watch", Room);

        // Switching to Watch ended ann's presence.
        var state = await _client.NextAsync();
        Assert.Equal((HubEvent.State, "bob"), (state.Name, Assert.Single(state.Keys)));
    }

    [Fact]
    public async Task Watching_a_count_requires_permission_to_list_the_topic()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new NoCellarAuthorizer());
        await using var client = await SignalRClient.ConnectAsync(app);

        await client.GetRejectionAsync("WatchCount", "cellar");
    }

    [Fact]
    public async Task Stopping_the_tracker_closes_connections_that_watch_counts()
    {
        await _client.CallAsync("WatchCount", Room);
        await NextCountAsync();

        await App.Tracker.LeaveAsync();

        await _client.ClosedAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_failed_shard_closes_only_connections_that_watch_counts_of_its_topics(int shardOffset)
    {
        await _client.CallAsync("WatchCount", Room);
        Assert.Equal((0, 0), await NextCountAsync());
        await App.BreakShardAsync((StableHash.ShardOf(Room, Shards) + shardOffset) % Shards);
        if (shardOffset == 0)
        {
            await _client.ClosedAsync();
            return;
        }

        await Expect.UntilAsync(() => !App.Tracker.IsReady, "the other shard to stay down");
        for (var count = 1; count <= 3; count++)
        {
            await App.Tracker.TrackAsync(Room, $"user {count}", _owner);
            await ReadUntilCountAsync((count, count));
        }
    }

    /// <summary>Reads events until the expected count arrives, and asserts that all of them are counts.</summary>
    private async Task ReadUntilCountAsync((int Keys, int Metas) expected)
    {
        while (await NextCountAsync() != expected) { }
    }

    private async Task<(int Keys, int Metas)> NextCountAsync()
    {
        var message = await _client.NextAsync();
        Assert.Equal((HubEvent.Count, Room), (message.Name, message.Topic));
        return (message.Data.GetProperty("keys").GetInt32(), message.Data.GetProperty("metas").GetInt32());
    }
}
