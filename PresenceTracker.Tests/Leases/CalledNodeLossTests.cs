using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Leases;

/// <summary>A command that a paused node has missed outlives the node that took the call.</summary>
public sealed class CalledNodeLossTests : LeaseClusterTest
{
    // After 0 s the holder is still up, and after 15 s it is down.
    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(15, false)]
    [InlineData(15, true)]
    public async Task The_end_of_a_lease_reaches_its_paused_holder(int secondsBeforeEnd, bool callsFirstNode)
    {
        var (a, b, holder) = await StartAsync();
        var called = callsFirstNode ? a : b;
        await Time.RunAsync(holder.TrackAsync(Room, "bob", LongLease));
        await Time.AdvanceAsync(Seconds(1));

        using (Pause(holder))
        {
            await Time.AdvanceAsync(Seconds(secondsBeforeEnd));
            await Time.RunAsync(called.UntrackAsync(Room, "bob", LongLease));
            await KillAsync(called);
            await Time.AdvanceAsync(Seconds(15));
        }

        await Time.AdvanceAsync(Seconds(30));
        Assert.All(Nodes, node => Assert.False(node.IsOnline("bob")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_sign_out_and_a_reauthorization_reach_a_paused_node(bool isKilled)
    {
        var (a, _, paused) = await StartAsync();
        ConcurrentQueue<string> received = [];
        paused.ReauthorizationRequested += user => received.Enqueue($"reauthorize {user}");
        paused.Events.SignedOut += (user, _) => received.Enqueue($"sign out {user}");

        using (Pause(paused))
        {
            await Time.AdvanceAsync(Seconds(15));
            await Time.RunAsync(Task.WhenAll(a.ReauthorizeAsync("ann"), a.SignOutAsync("bob", "cookie")));
            await (isKilled ? KillAsync(a) : Time.RunAsync(a.LeaveAsync()));
        }

        await Time.AdvanceAsync(Seconds(30));
        Assert.Equal(["reauthorize ann", "sign out bob"], received.Order());
    }

    [Fact]
    public async Task A_new_node_rejects_a_signed_out_cookie_but_not_the_next_sign_in_of_a_user()
    {
        var (a, b, _) = await StartAsync();
        await Time.RunAsync(Task.WhenAll(a.SignOutAsync("cookie-1", "cookie"), a.SignOutAsync("ann", signInId: "")));
        await Time.RunAsync(a.LeaveAsync());
        await Time.AdvanceAsync(Seconds(10));

        var server = await StartAppAsync(services => services.Configure<PresenceTrackerOptions>(node => node.Seeds.Add(b.Self.Address)));
        var signOuts = server.Services.GetRequiredService<SignOuts>();
        await Time.AdvanceAsync(Seconds(1));

        Assert.True(signOuts.HasEnded("cookie-1"));
        Assert.Null(signOuts.RefusalOf(cookieSignInId: null, "ann", new()));
    }
}
