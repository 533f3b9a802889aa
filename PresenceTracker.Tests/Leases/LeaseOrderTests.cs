namespace PresenceTracker.Tests.Leases;

/// <summary>The later call for a lease wins, also through a node to which the earlier one has not replicated.</summary>
/// <remarks>
/// In a script, <c>B.End</c> is an awaited <see cref="BackendCall"/> through node B, and <c>wait</c> lets the changes replicate. Each
/// script runs with the nodes in all six orders.
/// </remarks>
public sealed class LeaseOrderTests : LeaseClusterTest
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private static readonly string[] ClockScripts = ["A.Track B.Track", "A.Track B.End", "A.Track wait B.End C.Track"];

    private readonly List<RecordedLease> _leases = [];
    private int _fillers;

    [Theory]
    [InlineData("A.Track B.Track")]
    [InlineData("A.Track B.Track C.Track A.Track")]
    [InlineData("A.Track B.TrackInvisible")]
    [InlineData("A.TrackInvisible B.TrackVisible")]
    [InlineData("A.TrackInvisible B.Track")]
    [InlineData("A.Track B.TrackShort")]
    [InlineData("A.TrackShort B.Track")]
    [InlineData("A.Track B.Update")]
    [InlineData("A.Track B.Hide")]
    [InlineData("A.TrackInvisible B.Show")]
    [InlineData("A.Track B.Track A.Update")]
    [InlineData("A.Track wait A.Update B.Hide")]
    public Task The_later_of_two_writes_wins(string script) => AssertOrderAsync(script, gap: Millisecond);

    [Theory]
    [InlineData("A.Track B.End")]
    [InlineData("A.Track B.RemoveKey")]
    [InlineData("A.Track B.RemoveOwner")]
    [InlineData("A.Track B.Kick")]
    public Task An_end_removes_a_lease_that_was_tracked_in_the_same_instant(string script) => AssertOrderAsync(script, gap: TimeSpan.Zero);

    [Theory]
    [InlineData("A.Track B.Track C.End")]
    [InlineData("A.Track B.Track A.End")]
    [InlineData("A.Track B.Track B.End")]
    [InlineData("A.Track B.Track A.RemoveKey")]
    public Task An_end_removes_a_lease_that_two_nodes_have_just_tracked(string script) => AssertOrderAsync(script, gap: Millisecond);

    [Theory]
    [InlineData("A.End B.Track")]
    [InlineData("A.Track B.End C.Track")]
    [InlineData("A.Track wait A.End B.Track")]
    [InlineData("A.Track wait B.End A.Track")]
    [InlineData("A.Track wait B.End C.Track")]
    [InlineData("A.Track wait B.RemoveKey C.Track")]
    [InlineData("A.Track wait B.RemoveOwner A.Track")]
    public Task A_track_right_after_an_end_stays(string script) => AssertOrderAsync(script, gap: Millisecond / 100);

    [Theory]
    [InlineData("A.Track wait A.End B.Hide")]
    [InlineData("A.TrackInvisible wait B.End C.Show")]
    [InlineData("A.Track wait A.RemoveKey B.Hide")]
    [InlineData("A.Track wait A.End B.Update")]
    public Task A_change_through_a_node_that_still_lists_an_ended_lease_does_not_bring_it_back(string script) =>
        AssertOrderAsync(script, gap: Millisecond);

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task The_order_holds_if_a_wall_clock_is_an_hour_off(int hours)
    {
        await StartAsync(SlowPushes, wallClockError: TimeSpan.FromHours(hours));

        foreach (var script in ClockScripts)
            await RunAsync(script, () => Time.AdvanceAsync(Millisecond));

        await AssertOutcomesAsync();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task The_order_holds_if_a_wall_clock_jumps_by_an_hour_after_each_call(int hours)
    {
        var (jumping, _, _) = await StartAsync(SlowPushes);

        foreach (var script in ClockScripts)
        {
            await RunAsync(script, () =>
            {
                ClockOf(jumping).WallClockError += TimeSpan.FromHours(hours);
                return Time.AdvanceAsync(Millisecond);
            });
        }

        await AssertOutcomesAsync();
    }

    private async Task AssertOrderAsync(string script, TimeSpan gap)
    {
        await StartAsync(SlowPushes);
        await RunAsync(script, () => Time.AdvanceAsync(gap));
        await AssertOutcomesAsync();
    }

    private async Task RunAsync(string script, Func<Task> afterCall)
    {
        var orders = from a in Nodes from b in Nodes.Except([a]) select (Tracker[])[a, b, .. Nodes.Except([a, b])];
        foreach (var nodes in orders)
        {
            _leases.Add(new RecordedLease(Time, Room, $"user{_leases.Count}"));
            foreach (var calls in script.Split(" wait "))
            {
                await DelayPushesAsync();
                foreach (var call in calls.Split(' '))
                {
                    await Time.RunAsync(_leases[^1].CallAsync(nodes[call[0] - 'A'], Enum.Parse<BackendCall>(call[2..])));
                    await afterCall();
                }

                await Time.AdvanceAsync(Seconds(2.1));
            }
        }
    }

    // A node pushes its first change at once, and the next ones when the flush window ends.
    private Task DelayPushesAsync() =>
        Time.RunAsync(Task.WhenAll(Nodes.Select(node => node.TrackAsync(Room, $"filler{_fillers++}", Owner.Connection("filler")))));

    private async Task AssertOutcomesAsync()
    {
        await Time.AdvanceAsync(RecordedLease.ShortDuration + Seconds(5));
        Assert.All(_leases, lease => lease.AssertOrder(Nodes));
    }
}
