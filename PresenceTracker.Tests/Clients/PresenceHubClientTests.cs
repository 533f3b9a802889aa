using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Transport;
using static PresenceTracker.SignalR.Client.RoomChangeKind;

namespace PresenceTracker.Tests.Clients;

/// <summary>The client for .NET, at a real hub.</summary>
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
        _client = Ending(new PresenceHubClient(_connection));
        _room = new PresenceRoom(_client, Topic);
    }

    [Fact]
    public async Task Who_is_in_a_room_is_told_of_each_connection_there()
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
    public async Task What_is_written_in_other_alphabets_is_the_servers_to_judge()
    {
        _client.Start();

        var refused = await Assert.ThrowsAsync<HubException>(() =>
            _room.JoinAsync("alice", new { Text = new string('б', 10_000) }).InTime()
        );

        Assert.StartsWith("Limit exceeded for meta: 2", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_only_watches_is_not_there_and_hears_who_is()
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
    public async Task Who_names_no_key_is_there_as_the_user_whom_the_server_knows()
    {
        await using var app = await HubApp.StartAsync(add: services => services.AddSingleton<IUserIdProvider, Alice>());
        await using var client = new PresenceHubClient(ConnectionTo(app));
        client.Start();

        await new PresenceRoom(client, Topic).JoinAsync().InTime();

        Assert.Equal(["alice"], app.Tracker.List(Topic).Keys);
    }

    [Fact]
    public async Task A_topic_has_one_room_of_a_client_at_a_time()
    {
        var other = new PresenceRoom(_client, Topic);
        _client.Start();
        await _room.JoinAsync("alice").InTime();
        await Assert.ThrowsAsync<InvalidOperationException>(() => other.JoinAsync("bob").InTime());

        await _room.LeaveAsync().InTime();

        await other.JoinAsync("bob").InTime();
        await Expect.UntilAsync(() => other.Keys.ContainsKey("bob"), "bob to be listed");
    }

    /// <summary>As when one page that shows a topic comes in place of another.</summary>
    [Fact]
    public async Task A_room_that_is_entered_while_another_one_is_being_left_is_let_in_after_it()
    {
        var next = new PresenceRoom(_client, Topic);
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        var leaving = _room.LeaveAsync();
        await next.JoinAsync("bob").InTime();

        await leaving.InTime();
        Assert.Equal(["bob"], App.Tracker.List(Topic).Keys);
        await Expect.UntilAsync(() => next.Keys.ContainsKey("bob"), "bob to be told that he is there");
    }

    [Fact]
    public async Task After_a_break_it_is_there_again_with_its_latest_meta_and_hears_only_what_differs()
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

        // The client can return before the server has seen the close, but a rejoin only replaces a presence that is in its leave grace.
        await App.Tracker.ConnectionLostAsync(_connection.ConnectionId!).InTime();
        await _connection.StopAsync();
        await lost.Task.InTime();
        await App.Tracker.UntrackAsync(Topic, "bob", Lease);
        await _room.UpdateAsync(new { n = 2 }).InTime();

        Assert.Equal([(Updated, "alice", false), (Left, "bob", true)], await NextAsync(changes, count: 2));
        Assert.Equal(["alice", "carol"], _room.Keys.Keys);
        Assert.NotEqual(first, _room.Keys["alice"].Metas.Single().Ref);

        // The one from before would keep all of the message that it came with.
        Assert.Equal(carol.Ref, _room.Keys["carol"].Metas.Single().Ref);
        Assert.NotSame(carol, _room.Keys["carol"].Metas.Single());
        Assert.Equal("""{"n":2}""", $"{Assert.Single(App.Tracker.GetByKey(Topic, "alice")).Meta}");
    }

    [Fact]
    public async Task Who_is_in_a_room_of_thousands_can_be_told_their_number_alone()
    {
        var counts = Channel.CreateUnbounded<int>();
        _room.Changed += _ => counts.Writer.TryWrite(_room.Count);
        await App.Tracker.TrackAsync(Topic, "bob", Lease);
        _client.Start();
        await _room.JoinAsync("alice", countOnly: true).InTime();
        await CountedAsync(2);

        await _connection.StopAsync();
        await App.Tracker.TrackAsync(Topic, "carol", Lease);
        await CountedAsync(3);
        Assert.Empty(_room.Keys);

        await _room.LeaveAsync().InTime();
        await _room.WatchAsync(countOnly: true).InTime();
        await CountedAsync(2);

        async Task CountedAsync(int expected)
        {
            while (await counts.Reader.ReadAsync().AsTask().InTime() != expected) { }
        }
    }

    [Fact]
    public async Task A_part_of_a_program_can_change_its_own_field_of_the_meta()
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
    public async Task What_is_wanted_last_holds_however_fast_it_changes()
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
    public async Task Who_waits_is_told_when_the_client_is_disposed_and_who_comes_later_too()
    {
        var joined = _room.JoinAsync("alice");

        await _client.DisposeAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joined.InTime());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => _room.JoinAsync("alice").InTime());
    }

    [Fact]
    public async Task A_meta_that_would_break_the_connection_is_not_sent()
    {
        _client.Start();
        await _room.JoinAsync("alice", new { n = 1 }).InTime();
        var breaks = 0;
        _client.Disconnected += _ => breaks++;

        var refused = await Assert.ThrowsAsync<HubException>(() => _room.UpdateAsync(new { text = new string('m', 40_000) }).InTime());

        Assert.Contains("at most 32000", refused.Message, StringComparison.Ordinal);
        await _room.UpdateAsync(new { n = 2 }).InTime();
        Assert.Equal(0, breaks);
    }

    [Fact]
    public async Task Who_is_not_taken_back_after_a_break_is_told_so_and_asks_until_it_is()
    {
        var rules = new Door();
        await using var app = await HubApp.StartAsync(authorizer: rules);
        var connection = ConnectionTo(app);
        await using var client = new PresenceHubClient(connection);
        var room = new PresenceRoom(client, Topic);
        var refusals = Channel.CreateUnbounded<HubException>();
        room.Refused += refused => refusals.Writer.TryWrite(refused);
        client.Start();
        await room.JoinAsync("alice").InTime();

        rules.IsClosed = true;
        await connection.StopAsync();
        await refusals.Reader.ReadAsync().AsTask().InTime();
        await refusals.Reader.ReadAsync().AsTask().InTime();
        rules.IsClosed = false;

        await Expect.UntilAsync(
            () => room.Keys.ContainsKey("alice") && app.Tracker.GetByKey(Topic, "alice").Count == 1,
            "alice to be back"
        );
    }

    [Fact]
    public async Task What_the_server_refuses_changes_nothing_and_says_why()
    {
        _client.Start();
        await _room.JoinAsync("alice", new { n = 1 }).InTime();
        var others = Enumerable.Range(2, HubApp.TopicsMax).Select(number => new PresenceRoom(_client, $"room:{number}")).ToArray();
        foreach (var other in others[..^1])
        {
            await other.JoinAsync("alice").InTime();
        }

        var refused = await Assert.ThrowsAsync<HubException>(() => others[^1].JoinAsync("alice").InTime());
        Assert.StartsWith("Limit exceeded for topics of a connection: 4.", refused.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _room.JoinAsync("alice").InTime());
        await Assert.ThrowsAsync<HubException>(() => _room.UpdateAsync(new { text = new string('m', 5_000) }).InTime());

        // It was not joined, so it can be once there is room.
        await others[0].LeaveAsync().InTime();
        await others[^1].JoinAsync("alice").InTime();
        Assert.Equal("""{"n":1}""", $"{Assert.Single(App.Tracker.GetByKey(Topic, "alice")).Meta}");
    }

    [Fact]
    public async Task A_join_waits_for_a_connection_until_the_room_is_left_or_the_wait_cancelled()
    {
        using var enough = new CancellationTokenSource();
        var cancelled = new PresenceRoom(_client, "room:2").JoinAsync("alice", cancellationToken: enough.Token);
        var left = _room.JoinAsync("alice");
        await enough.CancelAsync();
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
    public async Task Amid_many_changes_and_breaks_it_comes_to_list_what_the_server_does()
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
            () => _room.Keys.SelectMany(who => who.Value.Metas.Select(meta => (who.Key, meta.Ref))).Order().SequenceEqual(expected),
            "the same to be listed"
        );
    }

    [Theory]
    [InlineData("the presence tracker has stopped: it was asked to")]
    [InlineData("shard 3 is not available: it is down after repeated crashes")]
    public async Task What_a_node_of_the_former_release_answers_when_it_stops_is_a_lost_connection(string answer)
    {
        var former = new FormerNode(answer);
        await using var app = await HubApp.StartAsync(
            add: services => services.AddSingleton(former),
            map: app => app.MapHub<FormerHub>("/former")
        );
        await using var client = new PresenceHubClient(new HubConnectionBuilder().WithUrl(new Uri(app.Url, "/former")).Build());
        client.Start();

        await new PresenceRoom(client, Topic).JoinAsync("alice").InTime();

        Assert.Equal([$"{Topic} alice {{}}", $"{Topic} alice {{}}"], former.Joins.Select(join => join.Said));
        Assert.Equal(2, former.Joins.DistinctBy(join => join.Connection).Count());
    }

    private static HubConnection ConnectionTo(HubApp app) => new HubConnectionBuilder().WithUrl(app.Hub).Build();

    private static Channel<(RoomChangeKind Kind, string Key, bool IsOfKey)[]> ChangesOf(PresenceRoom room)
    {
        var changes = Channel.CreateUnbounded<(RoomChangeKind, string, bool)[]>();
        room.Changed += message => changes.Writer.TryWrite([.. message.Select(change => (change.Kind, change.Who.Key, change.IsOfKey))]);
        return changes;
    }

    /// <summary>So many, over as many messages as it takes, sorted.</summary>
    private static async Task<IEnumerable<(RoomChangeKind Kind, string Key, bool IsOfKey)>> NextAsync(
        Channel<(RoomChangeKind Kind, string Key, bool IsOfKey)[]> changes,
        int count = 1
    )
    {
        List<(RoomChangeKind Kind, string Key, bool IsOfKey)> taken = [];
        while (taken.Count < count)
        {
            taken.AddRange(await changes.Reader.ReadAsync().AsTask().InTime());
        }

        return taken.OrderBy(change => change.Kind).ThenBy(change => change.Key, StringComparer.Ordinal);
    }

    private sealed record Person(string Device, bool IsAway = false);

    private sealed class Alice : IUserIdProvider
    {
        public string GetUserId(HubConnectionContext connection) => "alice";
    }

    private sealed class FormerNode(string answer)
    {
        public ConcurrentQueue<(string Connection, string Said)> Joins { get; } = new();

        public void Join(string connection, string said)
        {
            Joins.Enqueue((connection, said));
            if (Joins.Count == 1)
                throw new HubException(answer);
        }
    }

    private sealed class FormerHub(FormerNode node) : Hub
    {
        public Task Join(string topic, string? key, JsonElement? meta)
        {
            node.Join(Context.ConnectionId, $"{topic} {key} {meta}");
            return Clients.Caller.SendAsync("presence_state", topic, new { });
        }
    }

    private sealed class Door : OpenAuthorizer
    {
        public volatile bool IsClosed;

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(IsClosed ? PresenceAccess.Refused("closed") : PresenceAccess.Allowed);
    }
}
