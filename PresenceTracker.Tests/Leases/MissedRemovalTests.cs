using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.Leases;

/// <summary>A node that has missed a removal or a kick applies it when it returns, to what began earlier and to nothing else.</summary>
public sealed class MissedRemovalTests : LeaseClusterTest
{
    private static readonly Owner OldPage = Owner.Connection("old");
    private static readonly Owner NewPage = Owner.Connection("new");

    // After 2 s the node is still up, and after 15 s it is down.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(15)]
    public async Task A_kick_disconnects_the_user_when_their_paused_node_returns(int secondsBeforeKick)
    {
        var (a, _, paused) = await StartAsync();
        var events = RecordKicks(paused);
        await Time.RunAsync(paused.TrackAsync(Room, "bob", OldPage));
        await Time.AdvanceAsync(Seconds(1));

        HoldersResult result;
        using (Pause(paused))
        {
            await Time.AdvanceAsync(Seconds(secondsBeforeKick));
            result = await ResultAsync(a.DisconnectAsync("bob", "spam"));
            await Time.AdvanceAsync(Seconds(15));
        }

        await Time.AdvanceAsync(Seconds(20));
        Assert.Equal(["user bob: spam", "connection old: spam"], events);
        Assert.All(Nodes, node => Assert.False(node.IsOnline("bob")));
        Assert.Equal([paused.Self], result.Unanswered);
        Assert.Contains($"Unanswered = [{paused.Self.Address}]", $"{result}");
    }

    [Theory]
    [InlineData(true, 0, 0)]
    [InlineData(true, 15, 0)]
    [InlineData(false, 15, 0)]
    [InlineData(true, 15, 60)]
    public async Task A_removal_of_listed_presences_is_applied_when_their_node_returns(bool disconnect, int secondsBefore, int graceSeconds)
    {
        var (a, _, isolated) = await StartAsync();
        var events = RecordKicks(isolated);
        await Time.RunAsync(isolated.TrackAsync(Room, "bob", OldPage, leaveGrace: Seconds(graceSeconds)));
        await Time.RunAsync(
            Task.WhenAll(isolated.TrackAsync(Room, "bob", NewPage), isolated.TrackAsync(Room, "bob", Owner.Connection("other")))
        );
        await Time.AdvanceAsync(Seconds(1));
        var listed = a.List(Room).Where(one => one.Owner != "connection:other").ToList();

        using (Partition(isolated))
        {
            await Time.AdvanceAsync(Seconds(secondsBefore));
            await Time.RunAsync(a.RemoveAsync(listed, "spam", disconnect));
            await Time.AdvanceAsync(AtOnce);
            await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(10));
        Assert.All(Nodes, node => Assert.Equal([NewPage.Id, "connection:other"], node.GetByKey("bob").Select(one => one.Owner).Order()));
        Assert.Equal(disconnect ? ["connection old: spam"] : [], events.ToArray());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missed_kick_outlives_the_called_node_and_each_node_applies_it_once(bool isKilled)
    {
        var (a, b, paused) = await StartAsync();
        var (onB, onPaused) = (RecordKicks(b), RecordKicks(paused));
        await Time.RunAsync(paused.TrackAsync(Room, "bob", OldPage));
        await Time.AdvanceAsync(Seconds(1));

        using (Pause(paused))
        {
            await Time.AdvanceAsync(Seconds(15));
            await Time.RunAsync(a.DisconnectAsync("bob", "spam"));
            InMemoryTransport.Of(a).LosesFrames = isKilled;
            await Time.RunAsync(a.LeaveAsync());
            Nodes.Remove(a);
        }

        await Time.AdvanceAsync(Seconds(30));
        Assert.Equal(["user bob: spam", "connection old: spam"], onPaused);
        Assert.Equal(["user bob: spam"], onB);
        Assert.All(Nodes, node => Assert.False(node.IsOnline("bob")));
    }

    [Fact]
    public async Task A_reauthorization_names_a_node_that_is_down_and_reaches_it_when_it_returns()
    {
        var (a, _, paused) = await StartAsync();
        ConcurrentQueue<string> received = [];
        paused.ReauthorizationRequested += received.Enqueue;

        using (Pause(paused))
        {
            await Time.AdvanceAsync(Seconds(15));
            Assert.Equal([paused.Self], (await WithinAsync(AtOnce, a.ReauthorizeAsync("bob"))).Unanswered);
        }

        await Time.AdvanceAsync(Seconds(20));
        Assert.Contains("bob", received);
    }

    [Fact]
    public async Task A_removal_by_owner_ends_all_10000_leases_of_a_paused_holder()
    {
        var (a, _, holder) = await StartAsync();
        var leases = Enumerable.Range(0, 10_000).Select(n => new TrackRequest($"room:{n % 50}", $"user{n}", LongLease, Meta.Empty));
        await Time.RunAsync(holder.TrackManyAsync([.. leases]));
        await Time.UntilAsync(() => a.GetByOwner(LongLease.Id).Count == 10_000);

        // Work takes no virtual time, so the stamps of the tracks have run ahead of the clocks.
        await Time.AdvanceAsync(Seconds(1));

        // Unlike a pause, this also loses the first request.
        InMemoryTransport.Of(a).LosesFrames = true;
        using (Pause(holder))
            await Time.RunAsync(a.UntrackOwnerAsync(LongLease.Id));
        InMemoryTransport.Of(a).LosesFrames = false;

        await Time.AdvanceAsync(Seconds(20));
        Assert.All(Nodes, node => Assert.Equal(0, node.Topics().Sum(topic => topic.MetaCount)));
    }

    [Theory]
    [InlineData(BackendCall.RemoveKey, false)]
    [InlineData(BackendCall.RemoveKey, true)]
    [InlineData(BackendCall.RemoveKeyEverywhere, false)]
    [InlineData(BackendCall.RemoveOwner, false)]
    [InlineData(BackendCall.Kick, false)]
    public async Task A_removal_ends_a_lease_of_a_returning_node_that_still_counts_as_down(BackendCall removal, bool isTrackedTwice)
    {
        var (a, b, returning) = await StartAsync();
        var lease = new RecordedLease(Time, Room, "ann");
        using (Partition(returning))
        {
            await Time.AdvanceAsync(Seconds(10));
            if (isTrackedTwice)
                await Time.RunAsync(lease.CallAsync(b, BackendCall.Track));
            await Time.RunAsync(lease.CallAsync(returning, BackendCall.Track));
            await Time.RunAsync(lease.CallAsync(a, removal));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(10));
        lease.AssertOrder(Nodes);
    }

    [Fact]
    public async Task A_missed_kick_spares_the_next_sign_in_and_other_users()
    {
        var (a, _, isolated) = await StartAsync();
        var events = RecordKicks(isolated);
        await Time.RunAsync(isolated.TrackAsync(Room, "bob", OldPage));
        await Time.RunAsync(isolated.TrackAsync(Room, "ann", Owner.Connection("ann")));

        using (Partition(isolated))
        {
            await Time.AdvanceAsync(Seconds(15));
            await Time.RunAsync(a.DisconnectAsync("bob", "spam"));
            await Time.AdvanceAsync(AtOnce);
            await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));
            await Time.RunAsync(isolated.TrackAsync(Room, "bob", LongLease));
            await Time.RunAsync(isolated.UpdateAsync(Room, "bob", OldPage, new { typing = true }));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(10));
        Assert.All(Nodes, node => Assert.Equal([NewPage.Id, LongLease.Id], node.GetByKey("bob").Select(one => one.Owner).Order()));
        Assert.All(Nodes, node => Assert.True(node.IsOnline("ann")));
        Assert.Equal(["connection old: spam"], events);
    }

    [Fact]
    public async Task A_missed_removal_spares_other_topics_and_a_presence_that_was_tracked_again()
    {
        var (a, _, isolated) = await StartAsync();
        await Time.RunAsync(Task.WhenAll(isolated.TrackAsync(Room, "bob", OldPage), isolated.TrackAsync("lobby", "bob", OldPage)));
        await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));

        using (Partition(isolated))
        {
            await Time.AdvanceAsync(Seconds(15));
            await Time.RunAsync(a.UntrackKeyAsync(Room, "bob"));
            await Time.AdvanceAsync(AtOnce);
            await Time.RunAsync(isolated.UntrackAsync(Room, "bob", NewPage));
            await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(10));
        Assert.Equal([("lobby", OldPage.Id), (Room, NewPage.Id)], a.GetByKey("bob").Select(one => (one.Topic, one.Owner)).Order());
    }

    [Fact]
    public async Task A_missed_removal_spares_a_repeated_track_but_not_a_new_meta()
    {
        var (a, _, isolated) = await StartAsync();
        await Time.RunAsync(isolated.TrackAsync(Room, "bob", OldPage));
        await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));

        using (Partition(isolated))
        {
            await Time.AdvanceAsync(Seconds(15));
            await Time.RunAsync(a.UntrackKeyAsync(Room, "bob"));
            await Time.AdvanceAsync(AtOnce);
            await Time.RunAsync(isolated.TrackAsync(Room, "bob", NewPage));
            await Time.RunAsync(isolated.TrackOrUpdateAsync(Room, "bob", OldPage, new { typing = true }));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(10));
        Assert.All(Nodes, node => Assert.Equal([NewPage.Id], node.GetByKey("bob").Select(one => one.Owner)));
    }

    [Fact]
    public async Task A_kick_whose_answer_is_lost_disconnects_once()
    {
        var (a, b, _) = await StartAsync();
        var events = RecordKicks(b);
        await Time.RunAsync(b.TrackAsync(Room, "bob", OldPage));
        await Time.AdvanceAsync(Seconds(1));

        InMemoryTransport.Of(b).LosesFrames = true;
        var kicked = a.DisconnectAsync("bob", "spam");
        await Time.AdvanceAsync(AtOnce);
        await Time.RunAsync(b.TrackAsync(Room, "bob", NewPage));
        await Time.AdvanceAsync(Seconds(0.4));
        InMemoryTransport.Of(b).LosesFrames = false;

        var result = await ResultAsync(kicked);
        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal((1, 0), (result.Count, result.Unanswered.Count));
        Assert.Equal(["user bob: spam", "connection old: spam"], events);
        Assert.Equal(NewPage.Id, Assert.Single(a.GetByKey("bob")).Owner);
    }

    [Fact]
    public async Task A_missed_kick_closes_only_the_hub_connections_that_were_open_when_it_began()
    {
        var (a, _, _) = await StartAsync();
        var server = await StartAppAsync(
            services => services.Configure<PresenceTrackerOptions>(node => node.Seeds.Add(a.Self.Address)),
            signsInByQuery: true
        );
        await Time.AdvanceAsync(Seconds(3));
        var sessions = server.Services.GetRequiredService<SessionRegistry>();
        await ConnectAsync();
        var old = Assert.Single(sessions.All).Id;

        using (Partition(server.Tracker))
        {
            await Time.AdvanceAsync(Seconds(12));
            await Time.RunAsync(a.DisconnectAsync("bob"));
            await Time.AdvanceAsync(AtOnce);
            await ConnectAsync();
        }

        await Time.UntilAsync(() => a.Nodes.All(node => node.State == NodeState.Up));
        await Time.AdvanceAsync(Seconds(3));
        Assert.NotEqual(old, Assert.Single(sessions.All, session => sessions.IsOpen(session.Id)).Id);

        // Without a presence, only the user ID identifies the connection.
        async Task ConnectAsync()
        {
            var client = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{server.Hub}?user=bob")));
            await Time.RunAsync(client.CallAsync("Watch", Room));
        }
    }

    [Fact]
    public async Task A_name_that_no_presence_can_have_delays_no_later_removal()
    {
        var (a, b, _) = await StartAsync();
        await Time.RunAsync(b.TrackAsync(Room, "bob", OldPage));

        HoldersResult[] results =
        [
            await WithinAsync(AtOnce, a.UntrackKeyAsync(new string('t', 100_000), "bob")),
            await WithinAsync(AtOnce, a.UntrackKeyAsync("", "bob")),
            await WithinAsync(AtOnce, a.UntrackKeyAsync(Room, "")),
            await WithinAsync(AtOnce, a.UntrackKeyEverywhereAsync(new string('k', 257))),
            await WithinAsync(AtOnce, a.UntrackOwnerAsync(new string('o', 257))),
            await WithinAsync(AtOnce, a.UntrackKeyAsync(Room, "bob")),
        ];

        Assert.Equal([0, 0, 0, 0, 0, 1], results.Select(result => result.Count));
        Assert.All(results, result => Assert.Empty(result.Unanswered));
    }

    private static ConcurrentQueue<string> RecordKicks(Tracker node)
    {
        var events = new ConcurrentQueue<string>();
        node.UserRemoved += (user, reason) => events.Enqueue($"user {user}: {reason}");
        node.ConnectionRemoved += (connection, reason) => events.Enqueue($"connection {connection}: {reason}");
        return events;
    }

    private Isolation Partition(Tracker node) =>
        new(InMemoryTransport.Of(node), [.. Nodes.Where(other => other != node).Select(InMemoryTransport.Of)]);

    private sealed class Isolation : IDisposable
    {
        private readonly Action _heal;

        public Isolation(InMemoryTransport node, List<InMemoryTransport> others)
        {
            others.ForEach(node.Partition);
            _heal = () => others.ForEach(node.Heal);
        }

        public void Dispose() => _heal();
    }
}
