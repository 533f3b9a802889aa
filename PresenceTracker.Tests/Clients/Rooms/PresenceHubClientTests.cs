using System.Threading.Channels;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Transport;
using static PresenceTracker.SignalR.Client.RoomChangeKind;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Rooms of the .NET client, against a real hub.</summary>
public sealed class PresenceHubClientTests() : HubTest(hocon: "presence.leave-grace = 1 h")
{
    private const string Topic = "room:1";

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    private HubConnection _connection = null!;
    private PresenceHubClient _client = null!;
    private PresenceRoom _room = null!;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _connection = ConnectionTo(App);
        _client = DisposeAfterTest(new PresenceHubClient(_connection));
        _room = new PresenceRoom(_client, Topic);
    }

    [Fact]
    public async Task A_room_reports_the_join_update_and_leave_of_each_connection()
    {
        var changes = ChangesOf(_room);
        _client.Start();
        await _room.JoinAsync("alice", new { Device = "phone" }).InTime();
        Assert.Equal([(Joined, "alice", true)], await NextAsync(changes));
        Assert.Equal("phone", Assert.Single(_room.Keys["alice"].Metas).As<Person>().Device);

        await App.Tracker.TrackAsync(Topic, "alice", Lease, new { device = "laptop" });
        Assert.Equal([(Joined, "alice", false)], await NextAsync(changes));
        await App.Tracker.UpdateAsync(Topic, "alice", Lease, new { device = "desk" });
        Assert.Equal([(Updated, "alice", false)], await NextAsync(changes));
        Assert.Equal(["desk", "phone"], _room.Keys["alice"].Metas.Select(meta => meta.As<Person>().Device).Order());

        await _room.UpdateAsync(new { Device = "watch" }).InTime();
        Assert.Equal([(Updated, "alice", false)], await NextAsync(changes));
        Assert.Equal(["desk", "watch"], _room.Keys["alice"].Metas.Select(meta => meta.As<Person>().Device).Order());
        await App.Tracker.UntrackAsync(Topic, "alice", Lease);
        Assert.Equal([(Left, "alice", false)], await NextAsync(changes));

        await _room.LeaveAsync().InTime();
        Assert.Empty(_room.Keys);
        Assert.Empty(App.Tracker.List(Topic));
    }

    [Fact]
    public async Task Non_ASCII_text_is_not_escaped_when_the_client_checks_the_size_of_a_call()
    {
        _client.Start();

        var rejected = await Assert.ThrowsAsync<HubException>(() =>
            _room.JoinAsync("alice", new { Text = new string('б', 10_000) }).InTime()
        );

        Assert.StartsWith("Limit exceeded for meta: 2", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_watcher_receives_changes_without_being_listed()
    {
        var changes = ChangesOf(_room);
        await App.Tracker.TrackAsync(Topic, "bob", Lease);
        _client.Start();

        await _room.WatchAsync().InTime();

        Assert.Equal([(Joined, "bob", true)], await NextAsync(changes));
        Assert.Equal(["bob"], App.Tracker.List(Topic).Keys);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _room.UpdateAsync(new { n = 1 }));
        await App.Tracker.UntrackAsync(Topic, "bob", Lease);
        Assert.Equal([(Left, "bob", true)], await NextAsync(changes));
    }

    [Fact]
    public async Task A_join_without_a_key_uses_the_id_of_the_authenticated_user()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddSingleton<IUserIdProvider, AliceUserIdProvider>()
        );
        await using var client = new PresenceHubClient(ConnectionTo(app));
        client.Start();

        await new PresenceRoom(client, Topic).JoinAsync().InTime();

        Assert.Equal(["alice"], app.Tracker.List(Topic).Keys);
    }

    [Fact]
    public async Task Only_one_room_of_a_client_can_join_a_topic_at_a_time()
    {
        var other = new PresenceRoom(_client, Topic);
        _client.Start();
        await _room.JoinAsync("alice").InTime();
        await Assert.ThrowsAsync<InvalidOperationException>(() => other.JoinAsync("bob").InTime());

        await _room.LeaveAsync().InTime();

        await other.JoinAsync("bob").InTime();
        await Expect.UntilAsync(() => other.Keys.ContainsKey("bob"), "bob to be listed");
    }

    /// <summary>This happens when one page replaces another that shows the same topic.</summary>
    [Fact]
    public async Task A_room_can_join_a_topic_that_another_room_is_still_leaving()
    {
        var next = new PresenceRoom(_client, Topic);
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        var leaving = _room.LeaveAsync();
        await next.JoinAsync("bob").InTime();

        await leaving.InTime();
        Assert.Equal(["bob"], App.Tracker.List(Topic).Keys);
        await Expect.UntilAsync(() => next.Keys.ContainsKey("bob"), "bob to be listed");
    }

    [Fact]
    public async Task A_reconnect_rejoins_with_the_latest_meta_and_reports_only_the_differences()
    {
        var changes = ChangesOf(_room);
        _client.Start();
        await _room.JoinAsync("alice", new { n = 1 }).InTime();
        await App.Tracker.TrackAsync(Topic, "bob", Lease);
        await App.Tracker.TrackAsync(Topic, "carol", Lease);
        Assert.Equal([(Joined, "alice", true), (Joined, "bob", true), (Joined, "carol", true)], await NextAsync(changes, count: 3));
        var (first, carol) = (_room.Keys["alice"].Metas.Single().Ref, _room.Keys["carol"].Metas.Single());
        var lost = new TaskCompletionSource();
        _client.Disconnected += _ => lost.TrySetResult();

        // A rejoin replaces only a presence that is in its leave grace. Start the grace now, because the client could reconnect before the
        // server notices the close.
        await App.Tracker.ConnectionLostAsync(_connection.ConnectionId!).InTime();
        await _connection.StopAsync();
        await lost.Task.InTime();
        await App.Tracker.UntrackAsync(Topic, "bob", Lease);
        await _room.UpdateAsync(new { n = 2 }).InTime();

        Assert.Equal([(Updated, "alice", false), (Left, "bob", true)], await NextAsync(changes, count: 2));
        Assert.Equal(["alice", "carol"], _room.Keys.Keys);
        Assert.NotEqual(first, _room.Keys["alice"].Metas.Single().Ref);

        // Reusing the old instance would keep the whole previous state message in memory.
        Assert.Equal(carol.Ref, _room.Keys["carol"].Metas.Single().Ref);
        Assert.NotSame(carol, _room.Keys["carol"].Metas.Single());
        Assert.Equal("""{"n":2}""", $"{Assert.Single(App.Tracker.GetByKey(Topic, "alice")).Meta}");
    }

    [Fact]
    public async Task Concurrent_functional_updates_each_keep_their_field()
    {
        _client.Start();
        await _room.JoinAsync("alice", new Person("phone")).InTime();

        await Task.WhenAll(
                _room.UpdateAsync<Person>(person => person with { IsAway = true }),
                _room.UpdateAsync<Person>(person => person with { Device = "watch" })
            )
            .InTime();

        await Expect.UntilAsync(
            () => _room.Keys.GetValueOrDefault("alice")?.Metas.Single().As<Person>() == new Person("watch", IsAway: true),
            "both changes"
        );
    }

    [Fact]
    public async Task The_last_of_many_rapid_joins_leaves_and_updates_takes_effect()
    {
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        // The replies are not awaited, and the server cannot send any until all three calls have been made.
        var path = $"{ActorPaths.Root}/shard-{StableHash.ShardOf(Topic, App.Tracker.Settings.ShardCount)}";
        var shard = (IInternalActorRef)await App.Node.System.ActorSelection(path).ResolveOne(Expect.WaitTimeout);
        shard.Suspend();
        _ = _room.LeaveAsync();
        var bob = _room.JoinAsync("bob");
        var left = _room.LeaveAsync();
        shard.Resume();
        await left.InTime();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => bob.InTime());
        Assert.Equal(0, App.Tracker.Count(Topic).Keys);

        var joined = _room.JoinAsync("carol", new { n = 0 });
        var updates = Enumerable.Range(1, 50).Select(n => _room.UpdateAsync(new { n })).ToArray();
        await Task.WhenAll([joined, .. updates]).InTime();
        await Expect.UntilAsync(() => $"{App.Tracker.GetByKey(Topic, "carol").SingleOrDefault()?.Meta}" == """{"n":50}""", "the last meta");
    }

    [Fact]
    public async Task Disposing_the_client_cancels_a_pending_join_and_fails_later_ones()
    {
        var joined = _room.JoinAsync("alice");

        await _client.DisposeAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joined.InTime());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => _room.JoinAsync("alice").InTime());
    }

    [Fact]
    public async Task A_meta_over_the_SignalR_message_limit_is_rejected_without_closing_the_connection()
    {
        _client.Start();
        await _room.JoinAsync("alice", new { n = 1 }).InTime();
        var disconnects = 0;
        _client.Disconnected += _ => disconnects++;

        var rejected = await Assert.ThrowsAsync<HubException>(() => _room.UpdateAsync(new { text = new string('m', 40_000) }).InTime());

        Assert.Contains("at most 32000", rejected.Message, StringComparison.Ordinal);
        await _room.UpdateAsync(new { n = 2 }).InTime();
        Assert.Equal(0, disconnects);
    }

    [Fact]
    public async Task A_rejected_rejoin_is_reported_and_retried_until_it_succeeds()
    {
        var authorizer = new SwitchableAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer);
        var connection = ConnectionTo(app);
        await using var client = new PresenceHubClient(connection);
        var room = new PresenceRoom(client, Topic);
        var rejections = Channel.CreateUnbounded<HubException>();
        room.Refused += rejected => rejections.Writer.TryWrite(rejected);
        client.Start();
        await room.JoinAsync("alice").InTime();

        authorizer.RejectsJoins = true;
        await connection.StopAsync();
        await rejections.Reader.ReadAsync().AsTask().InTime();
        await rejections.Reader.ReadAsync().AsTask().InTime();
        authorizer.RejectsJoins = false;

        await Expect.UntilAsync(() => room.Keys.ContainsKey("alice") && app.Tracker.GetByKey(Topic, "alice").Count == 1, "alice to rejoin");
    }

    [Fact]
    public async Task A_rejected_call_throws_with_the_reason_and_changes_nothing()
    {
        _client.Start();
        await _room.JoinAsync("alice", new { n = 1 }).InTime();
        var others = Enumerable.Range(2, HubApp.TopicsMax).Select(number => new PresenceRoom(_client, $"room:{number}")).ToArray();
        foreach (var other in others[..^1])
        {
            await other.JoinAsync("alice").InTime();
        }

        var rejected = await Assert.ThrowsAsync<HubException>(() => others[^1].JoinAsync("alice").InTime());
        Assert.StartsWith("Limit exceeded for topics of a connection: 4.", rejected.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _room.JoinAsync("alice").InTime());
        await Assert.ThrowsAsync<HubException>(() => _room.UpdateAsync(new { text = new string('m', 5_000) }).InTime());

        // The rejected room can join once the connection is below the limit.
        await others[0].LeaveAsync().InTime();
        await others[^1].JoinAsync("alice").InTime();
        Assert.Equal("""{"n":1}""", $"{Assert.Single(App.Tracker.GetByKey(Topic, "alice")).Meta}");
    }

    [Fact]
    public async Task A_join_waits_for_a_connection_until_the_room_is_left_or_the_wait_cancelled()
    {
        using var cancellation = new CancellationTokenSource();
        var cancelled = new PresenceRoom(_client, "room:2").JoinAsync("alice", cancellationToken: cancellation.Token);
        var left = _room.JoinAsync("alice");
        await cancellation.CancelAsync();
        await _room.LeaveAsync().InTime();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.InTime());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left.InTime());

        var joined = _room.JoinAsync("bob");
        Assert.False(joined.IsCompleted);
        _client.Start();
        await joined.InTime();
        Assert.Equal(["bob"], App.Tracker.List(Topic).Keys);
        Assert.Equal(0, App.Tracker.Count("room:2").Keys);
    }

    [Fact]
    public async Task The_list_converges_after_many_changes_and_reconnects()
    {
        _client.Start();
        await _room.WatchAsync().InTime();
        for (var n = 0; n < 2_000; n++)
        {
            await App.Tracker.TrackOrUpdateAsync(Topic, $"user{n % 20}", Lease, new { n });
            await App.Tracker.UntrackAsync(Topic, $"user{(n + 10) % 20}", Lease);
            if (n % 500 == 400)
                await _connection.StopAsync();
        }

        var expected = App.Tracker.List(Topic).Select(presence => (presence.Key, presence.Ref)).Order().ToArray();
        await Expect.UntilAsync(
            () => _room.Keys.SelectMany(user => user.Value.Metas.Select(meta => (user.Key, meta.Ref))).Order().SequenceEqual(expected),
            "the server's list"
        );
    }

    private static HubConnection ConnectionTo(HubApp app) => InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build();

    private static Channel<(RoomChangeKind Kind, string Key, bool IsOfKey)[]> ChangesOf(PresenceRoom room)
    {
        var changes = Channel.CreateUnbounded<(RoomChangeKind, string, bool)[]>();
        room.Changed += message => changes.Writer.TryWrite([.. message.Select(change => (change.Kind, change.Who.Key, change.IsOfKey))]);
        return changes;
    }

    /// <summary>Reads events until they contain at least this many changes, and returns the changes sorted.</summary>
    /// <remarks><c>IsOfKey</c> is true for a key's first join and its last leave.</remarks>
    private static async Task<IEnumerable<(RoomChangeKind Kind, string Key, bool IsOfKey)>> NextAsync(
        Channel<(RoomChangeKind Kind, string Key, bool IsOfKey)[]> changes,
        int count = 1
    )
    {
        List<(RoomChangeKind Kind, string Key, bool IsOfKey)> received = [];
        while (received.Count < count)
        {
            received.AddRange(await changes.Reader.ReadAsync().AsTask().InTime());
        }

        return received.OrderBy(change => change.Kind).ThenBy(change => change.Key, StringComparer.Ordinal);
    }

    private sealed record Person(string Device, bool IsAway = false);

    private sealed class AliceUserIdProvider : IUserIdProvider
    {
        public string GetUserId(HubConnectionContext connection) => "alice";
    }

    private sealed class SwitchableAuthorizer : OpenAuthorizer
    {
        public volatile bool RejectsJoins;

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(RejectsJoins ? PresenceAccess.Refused("closed") : PresenceAccess.Allowed);
    }
}
