namespace PresenceTracker.Tests.Leases;

/// <summary>The order of calls survives the arrival of nodes that have served calls with a wrong wall clock.</summary>
public sealed class ClockStepTests : LeaseClusterTest
{
    private const string Settings = "\npresence.wait-for-peers = off\n";

    private readonly RecordedLease _lease;

    public ClockStepTests() => _lease = new RecordedLease(Time, Room, "ann");

    [Theory]
    [InlineData(5)]
    [InlineData(-5)]
    [InlineData(3600)]
    public async Task A_lease_that_was_ended_and_tracked_again_survives_a_handover_to_a_newcomer(int secondsAhead)
    {
        var holder = await StartAsync(secondsAhead: 0);
        await CallAsync(holder, BackendCall.Track, BackendCall.End, BackendCall.Track);
        await JoinLateAsync(holder, secondsAhead, newcomer => newcomer.TrackAsync(Room, "bob", LongLease));

        await StopAsync(holder);

        await AssertOrderAsync();
    }

    [Theory]
    [InlineData(BackendCall.Track)]
    [InlineData(BackendCall.End)]
    public async Task The_last_call_survives_several_steps_and_a_handover_after_each(BackendCall last)
    {
        var reader = await StartAsync(secondsAhead: 0);
        var holder = await StartAsync(secondsAhead: 0, reader);
        await CallAsync(holder, BackendCall.Track);
        await CallAsync(reader, BackendCall.End);
        await CallAsync(holder, BackendCall.Track, last);

        foreach (var secondsAhead in new[] { 60, 120, 125 })
        {
            // A node that knows both clusters merges them.
            var ahead = await StartAsync(secondsAhead);
            await StartAsync(secondsAhead, ahead);
            var bridge = await StartAsync(secondsAhead: 0, reader, ahead);
            await Time.UntilAsync(AreAllUp);
            await Time.AdvanceAsync(Seconds(3));
            await StopAsync(reader.GetByKey("ann").Select(lease => Nodes.Single(node => node.Self == lease.Node)).SingleOrDefault(bridge));
        }

        await AssertOrderAsync();
    }

    [Theory]
    [InlineData(3600, BackendCall.End, BackendCall.Track)]
    [InlineData(3600, BackendCall.Track, BackendCall.End)]
    [InlineData(3600, BackendCall.Track, BackendCall.Track)]
    [InlineData(5, BackendCall.TrackInvisible, BackendCall.TrackVisible)]
    public async Task A_call_on_a_newcomer_that_is_ahead_does_not_outlast_a_later_call(int seconds, BackendCall first, BackendCall second)
    {
        var member = await StartAsync(secondsAhead: 0);

        await JoinLateAsync(member, seconds, async newcomer =>
        {
            await _lease.CallAsync(newcomer, first);
            await Task.Delay(Seconds(1), Time);
            await _lease.CallAsync(member, second);
        });

        await AssertOrderAsync();
    }

    [Theory]
    [InlineData(BackendCall.End, BackendCall.Track)]
    [InlineData(BackendCall.Track, BackendCall.End)]
    [InlineData(BackendCall.Track, BackendCall.Track)]
    public async Task A_call_on_a_newcomer_that_is_behind_outlasts_an_earlier_call(BackendCall first, BackendCall second)
    {
        var member = await StartAsync(secondsAhead: 0);
        await CallAsync(member, first);

        await JoinLateAsync(member, secondsAhead: -3600, newcomer => _lease.CallAsync(newcomer, second));

        await AssertOrderAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(3600)]
    public async Task A_kick_from_before_two_clusters_merged_ends_only_what_began_earlier(int secondsAhead)
    {
        var holder = await StartAsync(secondsAhead: 0);
        var reader = await StartAsync(secondsAhead: 0, holder);
        var ahead = await StartAsync(secondsAhead);
        await StartAsync(secondsAhead, ahead);
        await Time.RunAsync(reader.TrackAsync(Room, "ann", Owner.Connection("earlier")));
        await Time.AdvanceAsync(Seconds(1));
        await Time.RunAsync(ahead.DisconnectAsync("ann"));
        await Time.AdvanceAsync(Seconds(1));
        await Time.RunAsync(reader.TrackAsync(Room, "ann", Owner.Connection("later")));
        await Time.RunAsync(holder.TrackAsync(Room, "ann", LongLease));

        // The newest node merges the clusters, and then takes the lease over.
        await StartAsync(secondsAhead: 0, reader, ahead);
        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(3));
        await StopAsync(holder);

        Assert.All(Nodes, node => Assert.Equal(["connection:later", LongLease.Id], node.GetByKey("ann").Select(one => one.Owner).Order()));
    }

    private async Task<Tracker> StartAsync(int secondsAhead, params Tracker[] seeds)
    {
        var node = StartNode(Configure, Settings).Tracker;
        Nodes.Add(node);
        await Time.RunAsync(node.Ready);
        await Time.AdvanceAsync(Seconds(3.37));
        return node;

        void Configure(PresenceTrackerOptions options)
        {
            options.SystemClock = new NodeClock(Time, TimeSpan.FromDays(Nodes.Count)) { WallClockError = Seconds(secondsAhead) };
            foreach (var seed in seeds)
                options.Seeds.Add(seed.Self.Address);
        }
    }

    private async Task JoinLateAsync(Tracker seed, int secondsAhead, Func<Tracker, Task> whileAlone)
    {
        InMemoryTransport.Of(seed).LosesFrames = true;
        var newcomer = await StartAsync(secondsAhead, seed);
        await Time.RunAsync(whileAlone(newcomer));
        Assert.Single(newcomer.Nodes);

        InMemoryTransport.Of(seed).LosesFrames = false;
        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(3));
    }

    private async Task CallAsync(Tracker node, params BackendCall[] calls)
    {
        foreach (var call in calls)
        {
            await Time.RunAsync(_lease.CallAsync(node, call));
            await Time.AdvanceAsync(Seconds(1));
        }
    }

    private async Task StopAsync(Tracker node)
    {
        Nodes.Remove(node);
        await Time.RunAsync(node.LeaveAsync());
        await Time.AdvanceAsync(Seconds(2));
    }

    private async Task AssertOrderAsync()
    {
        await Time.AdvanceAsync(Seconds(5));
        _lease.AssertOrder(Nodes);
    }
}
