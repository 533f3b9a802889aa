using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>How a node stops with the default settings, and with <see cref="PresenceTrackerOptions.LeaseHandover"/> turned off.</summary>
public sealed class DefaultHandoverTests : VirtualHostsTest
{
    private const int Leases = 1_000;

    // Docker kills a container after this time.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task All_leases_stay_when_one_of_two_nodes_stops()
    {
        var (host, peer) = await StartPairAsync(Leases);

        Assert.InRange(await StopAsync(host), TimeSpan.Zero, Seconds(2));

        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal(Leases, peer.List(Room).Count(lease => lease.Node == peer.Self));
    }

    [Fact]
    public async Task A_node_with_leases_stops_in_time_although_its_peer_is_silent()
    {
        var (host, peer) = await StartPairAsync(Leases);
        InMemoryTransport.Of(peer).LosesFrames = true;

        Assert.InRange(await StopAsync(host), TimeSpan.Zero, StopTimeout);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_without_leases_waits_for_no_peer(bool isPeerSilent)
    {
        var (host, peer) = await StartPairAsync(leases: 0);
        InMemoryTransport.Of(peer).LosesFrames = isPeerSilent;

        host.BeginStop();

        // The node gives the job 1 s before it withdraws.
        Assert.InRange(await Time.UntilAsync(() => !host.Tracker.IsInSync), TimeSpan.Zero, Seconds(1.01));
    }

    [Fact]
    public async Task A_node_that_has_opted_out_receives_no_lease()
    {
        var (host, peer) = await StartPairAsync(leases: 1, peerOptsOut: true);

        Assert.InRange(await StopAsync(host), TimeSpan.Zero, Seconds(1));

        await Time.AdvanceAsync(Seconds(5));
        Assert.Empty(peer.List(Room));
    }

    [Fact]
    public async Task A_node_that_has_opted_out_hands_no_lease_over()
    {
        var (host, job) = await StartPairAsync(leases: 1, peerOptsOut: true);
        await Time.RunAsync(job.TrackAsync(Room, "job", LongLease));

        await Time.RunAsync(job.LeaveAsync());

        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal(["0"], host.Tracker.List(Room).Keys);
    }

    private async Task<(JobHost Host, Tracker Peer)> StartPairAsync(int leases, bool peerOptsOut = false)
    {
        var peer = StartNode(options =>
        {
            if (peerOptsOut)
                options.LeaseHandover = false;
        }).Tracker;
        await Time.RunAsync(peer.Ready);
        var host = await StartHostAsync(peer);
        var requests = Enumerable.Range(0, leases).Select(user => new TrackRequest(Room, $"{user}", LongLease, Meta.Empty));
        await Time.RunAsync(host.Tracker.TrackManyAsync([.. requests]));
        await Time.UntilAsync(() => peer.Count(Room).Keys == leases);
        return (host, peer);
    }

    private Task<TimeSpan> StopAsync(JobHost host)
    {
        var stopped = host.StopAsync();
        return Time.UntilAsync(() => stopped.IsCompleted);
    }
}
