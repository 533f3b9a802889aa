using Akka.Actor.Dsl;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>One session per account through <see cref="Tracker.LogIn"/>, on real nodes.</summary>
public sealed class LoginTests : WebServerTest
{
    private const string EndMarker = "end";

    private static readonly string[] Accounts = [.. Enumerable.Range(0, 1_000).Select(number => $"user {number}")];

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Simultaneous_logins_on_two_nodes_leave_one_session_and_never_appear_offline(int skewSeconds)
    {
        var a = await StartAsync();
        var b = await StartAsync(a, skewSeconds);
        Tracker[] nodes = [a, b, await StartAsync(a)];
        var friends = await Task.WhenAll(nodes.Select(WatchAccountsAsync));

        var pairs = await LogInTwiceAsync(a, b);

        await AssertOneSessionEachAsync(pairs, nodes, friends);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Logins_on_both_sides_of_a_partition_leave_one_session_after_it_heals()
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        int[] ports = [FreePorts.Take(), FreePorts.Take(), FreePorts.Take()];
        var a = await StartAsync(hocon: network.Serve(ports[0]));
        var observer = await StartAsync(a, hocon: network.Serve(ports[1]));
        var b = await StartAsync(a, skewSeconds: 60, network.Serve(ports[2]));
        Tracker[] nodes = [a, b, observer];
        var friends = await Task.WhenAll(nodes.Select(WatchAccountsAsync));
        await Expect.UntilAsync(() => nodes.All(node => node.Nodes.Count == 3), "all nodes to know each other");
        network.Partition(ports[2], ports[..2], PartitionKind.Reset);
        var pairs = await LogInTwiceAsync(a, b);
        await Expect.UntilAsync(() => nodes.All(node => node.Nodes.Any(peer => peer.State == NodeState.Down)), "failure detection");
        Assert.DoesNotContain(pairs.SelectMany(pair => pair), login => login.Replaced.IsCompleted);

        network.Heal();

        await AssertOneSessionEachAsync(pairs, nodes, friends);
    }

    [Fact]
    public async Task A_login_on_a_node_with_a_slow_clock_replaces_a_listed_session()
    {
        var fast = await StartAsync(skewSeconds: 60);
        var slow = await StartAsync(fast);
        await using var room = await fast.SubscribeAsync(Room);
        using var old = await LogInAsync(fast, Room, "ann");
        await Expect.UntilAsync(() => slow.IsOnline("ann"), "the first session to be listed");

        using var newer = await LogInAsync(slow, Room, "ann");

        await old.Replaced.InTime();
        Assert.Equal(slow.Self, Assert.Single(fast.List(Room)).Node);
        Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
        Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
        Assert.Equal(LeaveReason.Replaced, (await room.NextEventAsync()).LeaveReason);
        await Assert.ThrowsAsync<LoginReplacedException>(() => fast.TrackAsync(Room, "ann", Owner.Connection("ann")));
    }

    [Fact]
    public async Task Invisible_sessions_replace_each_other_without_a_visible_event()
    {
        var a = await StartAsync();
        var b = await StartAsync(a);
        var (laptop, phone) = (Owner.Connection("laptop"), Owner.Connection("phone"));
        using var old = await LogInAsync(a, Room, "ann", "laptop");
        await a.SetInvisibleAsync(Room, "ann", laptop, isInvisible: true);
        await Expect.UntilAsync(() => b.GetInvisibleByKey("ann").Count == 1, "the invisible session to replicate");
        await using var room = await a.SubscribeAsync(Room);

        using var newer = b.LogIn("ann", phone);
        await b.TrackInvisibleAsync(Room, "ann", phone);

        await old.Replaced.InTime();
        Assert.Equal(phone.Id, Assert.Single(a.GetInvisibleByKey("ann")).Owner);
        await a.TrackAsync(Room, EndMarker, laptop);
        Assert.Equal(EndMarker, (await room.NextEventAsync()).Presence.Key);
    }

    [Fact]
    public async Task A_session_that_an_invisible_login_replaces_appears_to_leave_on_its_own()
    {
        var tracker = await StartAsync();
        using var old = await LogInAsync(tracker, Room, "ann");
        await using var room = await tracker.SubscribeAsync(Room);

        using var newer = tracker.LogIn("ann", Owner.Connection("phone"));
        await tracker.TrackInvisibleAsync(Room, "ann", Owner.Connection("phone"));

        await old.Replaced.InTime();
        Assert.Equal(LeaveReason.Untracked, (await room.NextEventAsync()).LeaveReason);
    }

    [Fact]
    public async Task A_replaced_actor_receives_a_message_and_its_login_ends_with_it()
    {
        var node = DisposeAfterTest(PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 }));
        var received = new TaskCompletionSource<LoginReplaced>(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = node.System.ActorOf(behavior => behavior.Receive<LoginReplaced>((message, _) => received.SetResult(message)));
        node.Tracker.LogIn("ann", Owner.Actor(actor));
        await node.Tracker.TrackAsync(Room, "ann", Owner.Actor(actor));

        using var newer = await LogInAsync(node.Tracker, Room, "ann");

        Assert.Equal("ann", (await received.Task.InTime()).Key);
        node.System.Stop(actor);
        await Expect.UntilAsync(() => node.Tracker.Logins.Find("ann").SequenceEqual([newer]), "the actor's login to be disposed");
    }

    [Fact]
    public async Task An_owner_that_logs_in_again_while_it_is_listed_can_still_be_replaced()
    {
        var tracker = await StartAsync();
        (await LogInAsync(tracker, Room, "ann")).Dispose();
        using var continued = await LogInAsync(tracker, Room, "ann");

        using var newer = await LogInAsync(tracker, Room, "ann", "phone");

        await continued.Replaced.InTime();
        Assert.Equal(["phone"], tracker.GetConnectionIds(Room, "ann"));
    }

    [Fact]
    public async Task A_session_that_resumes_after_a_newer_login_is_replaced()
    {
        var tracker = await StartAsync();
        using var old = await LogInAsync(tracker, Room, "ann", "laptop");
        await tracker.ConnectionLostAsync("laptop");
        using var newer = await LogInAsync(tracker, Room, "ann", "phone");

        await tracker.TrackAsync(Room, "ann", Owner.Connection("laptop"));

        await old.Replaced.InTime();
        Assert.Equal(["phone"], tracker.GetConnectionIds(Room, "ann"));
    }

    [Fact]
    public async Task LogIn_rejects_leases_a_limit_of_zero_and_owners_that_already_track_the_key()
    {
        var tracker = await StartAsync();
        await tracker.TrackAsync(Room, "ann", Owner.Connection("early"));

        Assert.Throws<ArgumentException>(() => tracker.LogIn("ann", Owner.Lease(TimeSpan.FromMinutes(1))));
        Assert.Throws<ArgumentOutOfRangeException>(() => tracker.LogIn("ann", Owner.Connection("other"), sessionsMax: 0));
        Assert.Throws<InvalidOperationException>(() => tracker.LogIn("ann", Owner.Connection("early")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("""{"Number":1}""")]
    [InlineData("""{"Key":"ann","Number":1,"Active":[null]}""")]
    [InlineData("""{"Key":"ann","Number":1,"Active":[{"Stamp":1,"Age":"-10675199.02:48:05.4775808"}]}""")]
    public void A_malformed_message_about_logins_is_rejected(string json) =>
        Assert.Null(PresenceTracker.Wire.LoginCodec.Decode(Encoding.UTF8.GetBytes(json)));

    [Fact]
    public void The_format_of_messages_about_logins_never_changes()
    {
        var json = """{"Key":"ann","Number":1,"Active":[{"Stamp":2,"Age":"00:00:03"}]}"""u8.ToArray();

        Assert.Equal(json, PresenceTracker.Wire.LoginCodec.Encode(PresenceTracker.Wire.LoginCodec.Decode(json)!));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Replaced_waits_until_TopicsOf_omits_the_topics_of_the_old_session()
    {
        var clock = new InterceptedClock();
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            Hocon = "akka.loglevel = OFF",
            TimeProvider = clock,
        };
        var tracker = DisposeAfterTest(PresenceNode.Start(options)).Tracker;
        using var old = await LogInAsync(tracker, "old", "ann", "laptop");
        var wasEarly = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);

        // The shard reads the clock for the last-seen time, after it has updated the list and before it updates the key's topics.
        // The pause there outlasts the periodic check of the login.
        clock.OnRead = () =>
        {
            if (IsHalfRemoved())
                wasEarly.TrySetResult(old.Replaced.Wait(TimeSpan.FromSeconds(2)) && IsHalfRemoved());
        };
        using var newer = await LogInAsync(tracker, "new", "ann", "phone");

        Assert.False(await wasEarly.Task.InTime());
        await old.Replaced.InTime();
        Assert.Equal(["new"], tracker.TopicsOf("ann"));

        bool IsHalfRemoved() => !tracker.List("old").Contains("ann") && tracker.TopicsOf("ann").Contains("old");
    }

    /// <summary>Tracks without a leave grace, which could otherwise cover a gap between two sessions.</summary>
    private static async Task<PresenceLogin> LogInAsync(Tracker tracker, string topic, string key, string? connectionId = null)
    {
        var owner = Owner.Connection(connectionId ?? key);
        var login = tracker.LogIn(key, owner);
        await tracker.TrackAsync(topic, key, owner, leaveGrace: TimeSpan.Zero);
        return login;
    }

    /// <summary>Logs every account in on both nodes. Some pairs share a topic, and most do not.</summary>
    private static Task<PresenceLogin[][]> LogInTwiceAsync(Tracker a, Tracker b) =>
        Task.WhenAll(Accounts.Select((key, n) => Task.WhenAll(LogInAsync(a, $"room:{n % 3}", key), LogInAsync(b, $"room:{n % 4}", key))));

    private static async Task AssertOneSessionEachAsync(PresenceLogin[][] pairs, Tracker[] nodes, Task<List<string>>[] friends)
    {
        await Task.WhenAll(pairs.Select(pair => Task.WhenAny(pair.Select(login => login.Replaced)))).InTime();
        await Expect.UntilAsync(() => nodes.All(node => Accounts.All(key => node.GetByKey(key).Count == 1)), "one session per account");
        await nodes[0].TrackAsync(Room, EndMarker, Owner.Connection(EndMarker));

        Assert.All(await Task.WhenAll(friends).InTime(), Assert.Empty);
        Assert.All(pairs, pair => Assert.Single(pair, login => !login.Replaced.IsCompleted));
    }

    /// <returns>A task with the accounts that went offline, which completes when <see cref="EndMarker"/> comes online.</returns>
    private async Task<Task<List<string>>> WatchAccountsAsync(Tracker tracker)
    {
        return ReadAsync(DisposeAfterTest(await tracker.SubscribeKeysAsync([.. Accounts, EndMarker])));

        static async Task<List<string>> ReadAsync(KeySubscription friends)
        {
            List<string> wentOffline = [];
            await foreach (var (online, offline) in friends.Diffs())
            {
                wentOffline.AddRange(offline);
                if (online.Contains(EndMarker))
                    break;
            }

            return wentOffline;
        }
    }

    private async Task<Tracker> StartAsync(Tracker? seed = null, int skewSeconds = 0, string? hocon = null)
    {
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            Hocon = $"akka.loglevel = OFF\n{hocon}",
            TimeProvider = skewSeconds == 0 ? null : new SkewedClock(TimeSpan.FromSeconds(skewSeconds)),
        };
        if (seed is not null)
            options.Seeds.Add(seed.Self.Address);
        var tracker = DisposeAfterTest(PresenceNode.Start(options)).Tracker;
        await tracker.Ready.InTime();
        return tracker;
    }

    private sealed class InterceptedClock : TimeProvider
    {
        public Action? OnRead { get; set; }

        public override DateTimeOffset GetUtcNow()
        {
            OnRead?.Invoke();
            return base.GetUtcNow();
        }
    }
}
