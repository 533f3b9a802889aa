using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>A node departs, and the others hold its users. The clock of the remaining node is frozen until a test advances it.</summary>
public sealed class HoldTests : WebServerTest
{
    private static readonly string[] Rooms = ["room:1", "room:2", "room:3"];
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(500);

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private Tracker _staying = null!;
    private PresenceNode _departing = null!;

    public override async Task InitializeAsync()
    {
        _staying = (await StartAsync(_time)).Tracker;
        _departing = await StartAsync(TimeProvider.System, seed: _staying);
    }

    [Fact]
    public async Task Users_of_a_killed_node_stay_listed_once_while_they_return_at_the_retry_delays_of_SignalR()
    {
        const int Users = 31;
        await JoinAsync(_departing.Tracker, 0, Users);
        await ListedAsync(_staying, Users);
        await KillAsync();

        var returned = 0;
        foreach (var (delay, count) in new[] { (0, 10), (2, 10), (10, 5), (30, 5) })
        {
            await AdvanceAsync(delay);
            Assert.All(Rooms, room => Assert.Equal(Users, _staying.Count(room).Keys));
            await JoinAsync(_staying, returned, count);
            returned += count;
            if (delay >= 10)
                Assert.All(Rooms, room => Assert.Equal(Users, _staying.List(room).MetaCount));
        }

        Assert.Equal(_time.GetUtcNow(), _staying.LastSeen("user30"));
        await AdvanceAsync(seconds: 25);
        Assert.All(Rooms, room => Assert.Equal(returned, _staying.List(room).MetaCount));
    }

    [Fact]
    public async Task Users_of_a_killed_node_are_gone_after_11_seconds_if_none_returns()
    {
        await JoinAsync(_departing.Tracker, 0, 30);
        await ListedAsync(_staying, 30);

        await KillAsync();
        await AdvanceAsync(seconds: 11);

        Assert.Empty(_staying.Topics());
    }

    [Fact]
    public async Task Users_who_arrive_before_their_node_leaves_are_then_listed_once()
    {
        await JoinAsync(_departing.Tracker, 0, 4);
        await ListedAsync(_staying, 4);
        await JoinAsync(_staying, 0, 3);
        Assert.Equal(7, _staying.List(Room).MetaCount);

        await LeaveAsync(_staying);

        Assert.All(Rooms, room => Assert.Equal((4, 4), (_staying.List(room).KeyCount, _staying.List(room).MetaCount)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kick_or_ban_ends_a_held_presence_on_every_node(bool bans)
    {
        var moderator = (await StartAsync(TimeProvider.System, seed: _staying)).Tracker;
        await JoinAsync(_departing.Tracker, 0, 2, TimeSpan.FromHours(1));
        await ListedAsync(moderator, 2);
        await ListedAsync(_staying, 2);
        await LeaveAsync(_staying, moderator);
        await using var seen = await _staying.SubscribeAsync(Room);

        var result = await (
            bans ? moderator.BanAsync("user0", TimeSpan.FromHours(1), "spam") : moderator.DisconnectAsync("user0", "spam")
        ).InTime();

        Assert.Equal((Rooms.Length, 0), (result.Count, result.Unanswered.Count));
        Assert.All([moderator, _staying], tracker => Assert.Equal((false, true), (tracker.IsOnline("user0"), tracker.IsOnline("user1"))));
        var left = await seen.NextEventAsync();
        Assert.Equal((LeaveReason.Removed, "spam"), (left.LeaveReason, left.ReasonText));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kick_or_ban_through_a_node_that_started_during_the_hold_ends_a_held_presence(bool bans)
    {
        await JoinAsync(_departing.Tracker, 0, 2, TimeSpan.FromHours(1));
        await ListedAsync(_staying, 2);
        await LeaveAsync(_staying);
        var moderator = (await StartAsync(TimeProvider.System, seed: _staying)).Tracker;

        var result = await (
            bans ? moderator.BanAsync("user0", TimeSpan.FromHours(1), topic: Room) : moderator.DisconnectAsync("user0")
        ).InTime();

        Assert.Empty(result.Unanswered);
        await Expect.UntilAsync(() => _staying.TopicsOf("user0").Count == (bans ? Rooms.Length - 1 : 0), "the held presences to end");
        Assert.True(_staying.IsOnline("user1"));
    }

    private async Task<PresenceNode> StartAsync(TimeProvider time, Tracker? seed = null)
    {
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            TimeProvider = time,
            Hocon = "akka.loglevel = OFF",
            ForwardingTimeout = Expect.WaitTimeout,
        };
        if (seed is not null)
            options.Seeds.Add(seed.Self.Address);
        var node = DisposeAfterTest(PresenceNode.Start(options));
        await node.Tracker.Ready.InTime();
        return node;
    }

    private static Task JoinAsync(Tracker tracker, int first, int count, TimeSpan? leaveGrace = null) =>
        tracker
            .TrackManyAsync([
                .. from user in Enumerable.Range(first, count)
                from room in Rooms
                select new TrackRequest(room, $"user{user}", Owner.Connection($"{user}@{tracker.Self.Address}"), Meta.Empty, leaveGrace),
            ])
            .InTime();

    private static Task ListedAsync(Tracker tracker, int users) =>
        Expect.UntilAsync(() => Rooms.All(room => tracker.Count(room).Keys == users), "the presences to replicate");

    /// <summary>Stops the tracker's actors, so that the node falls silent without announcing it.</summary>
    private async Task KillAsync()
    {
        _departing.System.ActorSelection("/system/presence").Tell(PoisonPill.Instance);
        await _departing.Tracker.Stopped.InTime();
    }

    private async Task LeaveAsync(params Tracker[] observers)
    {
        await _departing.Tracker.LeaveAsync().InTime();
        foreach (var observer in observers)
        {
            await Expect.UntilAsync(() => observer.Nodes.All(node => node.Node != _departing.Tracker.Self), "the node to leave");
            await observer.WaitForIdleAsync().InTime();
        }
    }

    private async Task AdvanceAsync(int seconds)
    {
        for (var passed = TimeSpan.Zero; passed.TotalSeconds < seconds; passed += Step)
        {
            _time.Advance(Step);
            await _staying.WaitForIdleAsync().InTime();
        }
    }
}
