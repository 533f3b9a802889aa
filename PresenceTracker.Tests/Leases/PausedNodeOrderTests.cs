namespace PresenceTracker.Tests.Leases;

/// <summary>An end applies to what was written before it began and to nothing later, however late a paused node learns of it.</summary>
public sealed class PausedNodeOrderTests : LeaseClusterTest
{
    private readonly RecordedLease _lease;

    public PausedNodeOrderTests() => _lease = new RecordedLease(Time, Room, "ann");

    [Theory]
    [InlineData(BackendCall.End, 0, 0)]
    [InlineData(BackendCall.End, 0, 1)]
    [InlineData(BackendCall.End, 2, 2)]
    [InlineData(BackendCall.End, 2, 1)]
    [InlineData(BackendCall.RemoveKey, 0, 0)]
    [InlineData(BackendCall.RemoveOwner, 0, 1)]
    public async Task A_track_after_an_end_that_the_paused_holder_missed_stays(BackendCall end, int endsThrough, int tracksThrough)
    {
        await StartAsync();
        var holder = Nodes[2 - endsThrough];
        await TrackAndReplicateAsync(holder);

        using (Pause(holder))
        {
            var pause = Task.Delay(Seconds(3), Time);
            await Time.RunAsync(_lease.CallAsync(Nodes[endsThrough], end));
            await Time.RunAsync(_lease.CallAsync(Nodes[tracksThrough], BackendCall.Track));
            await Time.RunAsync(pause);
        }

        await AssertOutcomeAsync();
    }

    [Theory]
    [InlineData(BackendCall.End, true)]
    [InlineData(BackendCall.End, false)]
    [InlineData(BackendCall.RemoveKey, true)]
    [InlineData(BackendCall.RemoveKey, false)]
    [InlineData(BackendCall.RemoveKeyEverywhere, true)]
    [InlineData(BackendCall.RemoveOwner, true)]
    [InlineData(BackendCall.Kick, true)]
    public async Task A_track_through_another_node_stays_while_an_earlier_end_waits_for_a_bystander(BackendCall end, bool isTracked)
    {
        var (a, b, bystander) = await StartAsync();
        if (isTracked)
            await TrackAndReplicateAsync(a);

        await CallDuringRemovalAsync(bystander, () => _lease.CallAsync(a, end), () => _lease.CallAsync(b, BackendCall.Track));

        await AssertOutcomeAsync();
    }

    [Theory]
    [InlineData(BackendCall.RemoveKey)]
    [InlineData(BackendCall.RemoveKeyEverywhere)]
    [InlineData(BackendCall.Kick)]
    public async Task A_connection_that_joins_another_node_stays_while_an_earlier_removal_waits_for_a_bystander(BackendCall removal)
    {
        var (a, b, bystander) = await StartAsync();
        var (reloaded, disconnected) = (Owner.Connection("reloaded"), new ConcurrentQueue<string>());
        b.ConnectionRemoved += (connection, _) => disconnected.Enqueue(connection);
        await Time.RunAsync(a.TrackAsync(Room, "ann", Owner.Connection("old")));

        await CallDuringRemovalAsync(bystander, () => _lease.CallAsync(a, removal), () => b.TrackAsync(Room, "ann", reloaded));

        await Time.AdvanceAsync(Seconds(10));
        Assert.All(Nodes, node => Assert.Equal([reloaded.Id], node.GetByKey("ann").Select(presence => presence.Owner)));
        Assert.Empty(disconnected);
    }

    [Theory]
    [InlineData(BackendCall.End)]
    [InlineData(BackendCall.RemoveKey)]
    [InlineData(BackendCall.RemoveOwner)]
    [InlineData(BackendCall.Kick)]
    public async Task An_end_removes_a_lease_of_a_node_that_has_just_returned_from_a_long_pause(BackendCall end)
    {
        var (a, _, returned) = await StartAsync();
        using (Pause(returned))
            await Time.AdvanceAsync(Seconds(10));
        Assert.False(AreAllUp());
        await Time.UntilAsync(AreAllUp);

        await Time.RunAsync(_lease.CallAsync(returned, BackendCall.Track));
        var ended = _lease.CallAsync(a, end);

        Assert.InRange(await Time.UntilAsync(() => ended.IsCompleted), TimeSpan.Zero, Seconds(3.1));
        await ended;
        await AssertOutcomeAsync();
    }

    // A page reload: the second call begins 300 ms after the first, without waiting for it.
    private async Task CallDuringRemovalAsync(Tracker bystander, Func<Task> remove, Func<Task> track)
    {
        Task calls;
        using (Pause(bystander))
        {
            var removed = remove();
            await Time.AdvanceAsync(Seconds(0.3));
            calls = Task.WhenAll(removed, track());
            await Time.AdvanceAsync(Seconds(1.2));
        }

        await Time.RunAsync(calls);
    }

    private async Task TrackAndReplicateAsync(Tracker holder)
    {
        await Time.RunAsync(_lease.CallAsync(holder, BackendCall.Track));
        await Time.AdvanceAsync(Seconds(1));
    }

    private async Task AssertOutcomeAsync()
    {
        await Time.AdvanceAsync(Seconds(10));
        _lease.AssertOrder(Nodes);
    }
}
