using Akka.Cluster.Tools.Client;
using PresenceTracker.Clients;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Actors;

namespace PresenceTracker.Tests.Clients;

/// <summary>What a program outside the cluster makes of what it hears, and does not hear; the test is the cluster.</summary>
public sealed class FollowingActorTests : VirtualTimeTest
{
    private readonly Recorder _cluster;
    private readonly IActorRef _following;
    private ulong _session;
    private ulong _reading;
    private ulong _lastNumber;
    private ulong _lastDot;

    public FollowingActorTests()
    {
        _cluster = new Recorder(Sys, "cluster");
        _following = Sys.ActorOf(Props.Create(() => new FollowingActor(_cluster, null)));
    }

    [Fact]
    public async Task A_state_in_parts_and_then_each_change_in_order()
    {
        var (alice, bob) = (Someone("alice"), Someone("bob"));
        var subscribing = SubscribeAsync();
        await IsFollowedAnewAsync();
        Tell(NewsKind.PartOfState, PresenceEvent.Joined(alice));
        Tell(NewsKind.EndOfState, PresenceEvent.Joined(bob));
        await using var subscription = await subscribing.InTime();
        Assert.Equal(["alice", "bob"], subscription.Snapshot.Keys);

        var later = Someone("bob");
        Tell(NewsKind.Change, PresenceEvent.Updated(bob, later), PresenceEvent.Left(alice, LeaveReason.LeaseExpired));
        var diff = await subscription.NextAsync();
        Assert.Equal([LeaveReason.LeaseExpired], diff.Leaves.Select(leave => leave.Reason));
        Assert.Same(later, Assert.Single(diff.After));
    }

    [Fact]
    public async Task After_a_gap_or_a_change_that_does_not_fit_it_begins_anew_and_readers_get_one_diff_to_what_is()
    {
        await using var subscription = await FollowAsync(Someone("alice"));
        _lastNumber++;
        Tell(NewsKind.Change, PresenceEvent.Joined(Someone("bob")));

        await IsFollowedAnewAsync();
        Tell(NewsKind.EndOfState, PresenceEvent.Joined(Someone("carol")));
        var diff = await subscription.NextAsync();
        Assert.Equal(["carol"], diff.KeysJoined);
        Assert.Equal(["alice"], diff.KeysLeft);

        Tell(NewsKind.Change, PresenceEvent.Left(Someone("nobody"), LeaveReason.Untracked));
        await IsFollowedAnewAsync();
    }

    [Fact]
    public async Task It_says_each_second_what_it_has_heard_and_begins_anew_when_nothing_comes_for_five()
    {
        await using var subscription = await FollowAsync(Someone("alice"));
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(new ClientMessage.Heard(_session, 1), Assert.Single(await SaidAsync<ClientMessage.Heard>()));

        for (var second = 0; second < 5; second++)
        {
            await AdvanceAsync(_following, TimeSpan.FromSeconds(1));
        }

        await IsFollowedAnewAsync();
    }

    [Fact]
    public async Task A_topic_whose_state_does_not_come_is_asked_for_again_though_others_go_on()
    {
        await using var lively = await FollowAsync(Someone("alice"));
        var other = NewSubscription("room:2");
        var subscribing = other.BeginAsync(CancellationToken.None);
        var lost = Assert.Single(await SaidAsync<ClientMessage.Follow>());

        Tell(NewsKind.Change, PresenceEvent.Joined(Someone("bob")));
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(lost, Assert.Single(await SaidAsync<ClientMessage.Follow>()));
        _reading = lost.SubscriptionId;
        Tell(NewsKind.EndOfState);
        await subscribing.InTime();

        await AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Empty(await SaidAsync<ClientMessage.Follow>());
        await other.DisposeAsync();
    }

    /// <summary>The cluster client logs a line for each message that it cannot send.</summary>
    [Fact]
    public async Task While_no_node_answers_it_asks_for_one_topic_and_then_for_all()
    {
        var topics = Enumerable.Range(0, 50).Select(number => $"room:{number}").ToList();
        var subscriptions = topics.ConvertAll(NewSubscription);
        var subscribing = subscriptions.ConvertAll(subscription => subscription.BeginAsync(CancellationToken.None));
        Assert.Equal(topics, (await SaidAsync<ClientMessage.Follow>()).Select(follow => follow.Topic));

        for (var second = 0; second < 20; second++)
        {
            await AdvanceAsync(TimeSpan.FromSeconds(1));
            var asked = Assert.Single(await SaidAsync<ClientMessage.Follow>());
            (_session, _reading) = (asked.Session, asked.SubscriptionId);
        }

        Tell(NewsKind.EndOfState);
        await subscribing[0].InTime();
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(topics[1..], (await SaidAsync<ClientMessage.Follow>()).Select(follow => follow.Topic));
    }

    [Fact]
    public async Task Who_lags_gets_one_diff_and_who_has_gone_is_not_followed_any_more()
    {
        await using var slow = await FollowAsync();
        for (var number = 0; number < 9; number++)
        {
            Tell(NewsKind.Change, PresenceEvent.Joined(Someone($"key-{number}")));
        }

        // The queue overflows only if nothing is read until the actor has handled all changes.
        await SettleAsync(_following);
        var fold = new Cluster.Processes.TopicFold(slow.Snapshot);
        while (fold.Presences < 9)
        {
            fold.Apply(await slow.NextAsync());
        }

        Assert.Empty(fold.Faults);
        Assert.InRange(fold.Diffs, 5, 6);
        await slow.DisposeAsync();
        Assert.Equal(new ClientMessage.Unfollow(_session, _reading), Assert.Single(await SaidAsync<ClientMessage.Unfollow>()));
    }

    [Fact]
    public async Task A_refusal_is_told_to_whoever_subscribes()
    {
        var subscribing = SubscribeAsync();
        await IsFollowedAnewAsync();
        _following.Tell(new ClientEnvelope(new ClientMessage.News(_session, ++_lastNumber, _reading, NewsKind.Change, [], "too many")));

        Assert.Equal("too many", (await Assert.ThrowsAsync<RefusedByClusterException>(() => subscribing.InTime())).Reason);
    }

    private async Task<Subscription> FollowAsync(params PresenceEvent[] state)
    {
        var subscribing = SubscribeAsync();
        await IsFollowedAnewAsync();
        Tell(NewsKind.EndOfState, [.. state]);
        return await subscribing.InTime();
    }

    private Task<Subscription> FollowAsync(Presence present) => FollowAsync(PresenceEvent.Joined(present));

    private async Task<Subscription> SubscribeAsync()
    {
        var subscription = NewSubscription(Room);
        await subscription.BeginAsync(CancellationToken.None);
        return subscription;
    }

    private Subscription NewSubscription(string topic) =>
        new(topic, new SubscriptionSource(_following, QueueDiffsMax: 4, _ => default, () => false), _following);

    private async Task IsFollowedAnewAsync()
    {
        var follow = Assert.Single(await SaidAsync<ClientMessage.Follow>());
        Assert.Equal(Room, follow.Topic);
        Assert.NotEqual(_session, follow.Session);
        (_session, _reading, _lastNumber) = (follow.Session, follow.SubscriptionId, 0);
    }

    private void Tell(NewsKind kind, params ImmutableArray<PresenceEvent> events) =>
        _following.Tell(new ClientEnvelope(new ClientMessage.News(_session, ++_lastNumber, _reading, kind, events)));

    private async Task<List<TMessage>> SaidAsync<TMessage>()
    {
        // Answered behind all that it was told.
        await _following.Ask<ActorIdentity>(new Identify(null)).InTime();
        return [.. _cluster.Take<ClusterClient.Send>().Select(send => ((ClientEnvelope)send.Message).Message).OfType<TMessage>()];
    }

    private Presence Someone(string key) =>
        new(
            new ReplicaId(new NodeId("127.0.0.1:1", new Incarnation(1, 1)), 0, 0),
            ++_lastDot,
            new PresenceId(Room, key, "lease:http"),
            $"ref-{_lastDot}",
            Meta.Empty,
            TimeSpan.Zero
        );
}
