using System.Threading.Channels;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sending;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

public sealed class HiddenKeysFeedTests : IAsyncLifetime
{
    private const string Room = "room:1";
    private const int MiB = 1024 * 1024;

    private readonly PresenceNode _node = PresenceNode.Start(new PresenceTrackerOptions { InMemory = true, Hocon = "akka.loglevel = OFF" });
    private FakeConnections _connections = null!;

    public Task InitializeAsync()
    {
        _connections = new FakeConnections(_node.Tracker, feedOptions: new() { DiffWindowPerConnection = TimeSpan.Zero });
        return _node.Tracker.Ready.InTime();
    }

    public async Task DisposeAsync()
    {
        _connections.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task A_change_of_a_visible_key_sends_every_viewer_the_same_payload()
    {
        await TrackAsync("ann");
        var (plain, hiding) = (Channel.CreateUnbounded<FeedMessage>(), Channel.CreateUnbounded<FeedMessage>());
        await WatchAsync(new HidingAuthorizer(), message => plain.Writer.WriteAsync(message));
        await WatchAsync(new HidingAuthorizer().Hide("ann"), message => hiding.Writer.WriteAsync(message));
        Assert.Equal((1, 0), ((await NextAsync(plain)).View!.KeyCount, (await NextAsync(hiding)).View!.KeyCount));

        await TrackAsync("bob");

        Assert.Same(await NextAsync(plain), await NextAsync(hiding));

        static Task<FeedMessage> NextAsync(Channel<FeedMessage> sent) => sent.Reader.ReadAsync().AsTask().InTime();
    }

    [Fact]
    public async Task A_block_while_a_batch_is_on_its_way_to_the_viewer_loses_none_of_its_changes()
    {
        await TrackAsync("ann");
        var (reached, resume) = (
            new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        (HidingAuthorizer Authorizer, Screen List)[] viewers = [(new(), new("one", Detail.Statuses)), (new(), new("two", Detail.Statuses))];
        var connections = new ConnectionPresences[viewers.Length];
        foreach (var (index, viewer) in viewers.Index())
        {
            connections[index] = await WatchAsync(viewer.Authorizer, message =>
            {
                viewer.List.Receive(message.Name, message.Payload);
                if (viewer.List.Frames.Any(frame => frame.Contains("\"cy\"", StringComparison.Ordinal)) && reached.TrySetResult(index))
                    resume.Task.Wait(Expect.WaitTimeout);
                return default;
            });
        }

        await Expect.UntilAsync(() => viewers.All(viewer => !viewer.List.Frames.IsEmpty), "both viewers have the state");
        await TrackAsync("bob");
        await Expect.UntilAsync(() => viewers.All(viewer => viewer.List.Frames.Count == 2), "both viewers have a diff");
        await TrackAsync("cy");
        var waiting = 1 - await reached.Task.InTime();

        viewers[waiting].Authorizer.Hide("ann");
        await ReauthorizeAsync(connections[waiting]).InTime();

        var list = viewers[waiting].List;
        await Expect.UntilAsync(() => list.Text == list.TextFor(["bob=", "cy="]), "bob and cy", () => list.Text);
        resume.SetResult();
    }

    [Fact]
    public async Task A_large_private_state_is_not_encoded_until_the_node_has_memory_for_it()
    {
        await Task.WhenAll(Enumerable.Range(0, 30).Select(user => TrackAsync($"user{user}", new string('x', 3_000))));
        var (budget, written) = (_connections.Sessions.Budget, new TaskCompletionSource<(int Keys, long ReservedBytes)>());
        var otherClient = _connections.Open(new FakePresenceClient()).Session.Outbox;

        // A state without the hidden keys is encoded for one client alone. Another client takes all memory for such payloads.
        using (budget.OnDemandEncodings.Reserve(otherClient, Room, budget.OnDemandEncodings.Max))
        {
            await WatchAsync(new HidingAuthorizer().Hide("user0"), state =>
            {
                written.SetResult((state.View!.KeyCount, budget.OnDemandEncodings.Bytes));
                return default;
            });
            await Expect.UntilAsync(() => budget.OnDemandEncodings.Blockers().Length > 0, "the state to wait for memory");
            Assert.False(written.Task.IsCompleted);
        }

        var (keys, reservedBytes) = await written.Task.InTime();
        Assert.Equal(29, keys);
        Assert.InRange(reservedBytes, 29 * 3_000, 29 * 4_000);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(MiB, true)]
    public async Task Hidden_keys_leave_less_room_in_the_send_queue_of_32_MiB(int keyLength, bool dropsMessages)
    {
        var connection = await WatchAsync(new HidingAuthorizer().Hide(new string('x', keyLength)), _ => default);
        var messages = new StalledMessageSource();

        for (var count = 0; count < 31; count++)
            connection.Session.Outbox.TrySend(messages, new SizedPayload(MiB));

        Assert.Equal(dropsMessages, connection.Session.Outbox.Bytes < 30 * MiB);
    }

    [Fact]
    public async Task Hidden_keys_that_need_more_than_half_of_the_send_queue_reject_the_read()
    {
        var authorizer = new HidingAuthorizer().Hide(new string('x', 8 * MiB));

        var rejection = await Assert.ThrowsAsync<PresenceRefusedException>(() => WatchAsync(authorizer, _ => default));

        Assert.Equal(PresenceErrorCode.LimitExceeded, rejection.Code);
        Assert.Contains("ConnectionQueueBytesMax", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_outdated_authorizer_result_does_not_undo_a_newer_block()
    {
        await TrackAsync("ann");
        var (authorizer, outdated) = (new HidingAuthorizer(), new TaskCompletionSource<string[]>());
        var connection = await WatchAsync(authorizer, _ => default);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        authorizer.HiddenKeysOf = _ =>
        {
            asked.SetResult();
            return outdated.Task;
        };
        var earlier = ReauthorizeAsync(connection);
        await asked.Task.InTime();
        authorizer.Hide("ann");
        await ReauthorizeAsync(connection);

        outdated.SetResult([]);
        await earlier;

        Assert.Equal("{}", JsonSerializer.Serialize(await connection.ListAsync(Room)));
    }

    [Fact]
    public async Task A_reauthorization_hides_keys_at_once_but_reveals_none_until_the_topics_are_checked()
    {
        await Task.WhenAll(TrackAsync("ann"), TrackAsync("bob"));
        var (authorizer, listAccess) = (new HidingAuthorizer().Hide("ann"), new TaskCompletionSource<PresenceAccess>());
        var connection = await WatchAsync(authorizer, _ => default);
        authorizer.Hide("bob").ListAccess = listAccess.Task;

        var reauthorization = ReauthorizeAsync(connection);
        Assert.Empty(await OnlineKeysAsync());
        listAccess.SetResult(PresenceAccess.Allowed);
        await reauthorization;

        Assert.Equal(["ann"], await OnlineKeysAsync());

        async Task<IEnumerable<string>> OnlineKeysAsync() =>
            (await connection.Keys.LookUpAsync(["ann", "bob"], _node.Tracker.IsOnline)).Where(user => user.Value).Select(user => user.Key);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_slow_client_ends_with_the_visible_users_after_random_changes_and_blocks(int seed)
    {
        const string AlwaysHidden = "always-hidden";
        string[] keys = [AlwaysHidden, "ann", "bob", "cat", "dan"];
        string[] hidden = [AlwaysHidden];
        var (random, authorizer, stall) = (new Random(seed), new HidingAuthorizer().Hide(hidden), new TaskCompletionSource());
        var (list, friends) = (new Screen("list", Detail.Statuses), new Screen("friends", Detail.Keys));
        var connection = await WatchAsync(authorizer, message =>
        {
            (message.Topic is null ? friends : list).Receive(message.Name, message.Payload);
            return new ValueTask(stall.Task);
        });
        await connection.Keys.WatchAsync(keys);
        Dictionary<string, string> statuses = [];

        for (var round = 0; round < 6; round++)
        {
            for (var step = random.Next(150); step >= 0; step--)
                await ChangeAsync(keys[random.Next(keys.Length)], status: $"{round}.{step}");

            stall.TrySetResult();
            string[] visible = [.. statuses.ExceptBy(hidden, user => user.Key).Select(user => $"{user.Key}={user.Value}")];
            await Expect.UntilAsync(
                () => list.Text == list.TextFor(visible) && friends.Text == friends.TextFor(visible),
                $"{list.TextFor(visible)} in round {round} of seed {seed}",
                () => $"{list.Text} and {friends.Text}"
            );
            if (round % 2 == 1)
                stall = new TaskCompletionSource();
        }

        Assert.DoesNotContain(list.Frames.Concat(friends.Frames), frame => frame.Contains(AlwaysHidden, StringComparison.Ordinal));

        Task ChangeAsync(string key, string status)
        {
            switch (random.Next(10))
            {
                case 0:
                    hidden = [AlwaysHidden, .. random.GetItems(keys, 2)];
                    authorizer.Hide(hidden);
                    return ReauthorizeAsync(connection);
                case < 4:
                    statuses.Remove(key);
                    return _node.Tracker.UntrackAsync(Room, key, Owner.Connection(key));
                default:
                    return TrackAsync(key, statuses[key] = status);
            }
        }
    }

    private async Task TrackAsync(string key, string status = "") =>
        await _node.Tracker.TrackOrUpdateAsync(Room, key, Owner.Connection(key), new { status });

    private static Task ReauthorizeAsync(ConnectionPresences connection)
    {
        connection.Session.Reauthorize();
        return connection.Session.WhenSettledAsync();
    }

    private async Task<ConnectionPresences> WatchAsync(HidingAuthorizer authorizer, Func<FeedMessage, ValueTask> send)
    {
        var connection = _connections.Open(new FakePresenceClient(send), authorizer);
        await connection.JoinAsync(new JoinCall(Room, Key: null, Meta.Empty, FeedKind.Members));
        return connection;
    }

    private sealed class SizedPayload(long bytes) : SharedPayload(bytes);

    /// <summary>Topic messages for a client that never reads.</summary>
    private sealed class StalledMessageSource() : OutboxSource(Overflow.ReportGap, new BytePool(long.MaxValue))
    {
        public override ValueTask WriteAsync(SharedPayload payload) => new(new TaskCompletionSource().Task);

        public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => null;
    }
}
