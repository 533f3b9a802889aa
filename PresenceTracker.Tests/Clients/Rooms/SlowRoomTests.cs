using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>A room of our clients does not wait for the authorizer's answer about another room.</summary>
public sealed class SlowRoomTests : SlowRoomTestBase
{
    public static TheoryData<Setup> Setups => [.. Enum.GetValues<Setup>()];

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task A_slow_check_delays_no_update_message_leave_or_join_of_another_room(Setup setup)
    {
        var client = await ConnectAsync(setup);
        var (kept, left) = (new PresenceRoom(client, "kept"), new PresenceRoom(client, "left"));
        await Task.WhenAll(kept.JoinAsync("ann"), left.JoinAsync("ann")).InTime();

        var slow = new PresenceRoom(client, "slow").JoinAsync("ann");
        await kept.UpdateAsync(new { n = 2 }).InTime();
        await kept.SendAsync("said").InTime();
        await left.LeaveAsync().InTime();

        Assert.False(slow.IsCompleted);
        await Task.WhenAll(new PresenceRoom(client, "release").JoinAsync("ann"), slow).InTime();
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Fifty_joins_are_authorized_concurrently(Setup setup)
    {
        var client = await ConnectAsync(setup);
        var rooms = Enumerable.Range(0, 50).Select(n => new PresenceRoom(client, $"many:{n}")).ToList();

        await Task.WhenAll(rooms.Select(room => room.JoinAsync("ann"))).InTime();

        await Expect.UntilAsync(() => rooms.TrueForAll(room => room.Keys.ContainsKey("ann")), "every room to list ann");
    }

    [Fact]
    public async Task A_user_who_leaves_all_rooms_for_a_slow_one_stays_online()
    {
        var client = await ConnectAsync(Setup.BuiltInHub);
        var (first, last) = (new PresenceRoom(client, "first"), new PresenceRoom(client, "last"));
        await Task.WhenAll(first.JoinAsync("ann"), last.JoinAsync("ann")).InTime();

        var slow = new PresenceRoom(client, "slow").JoinAsync("ann");
        await first.LeaveAsync().InTime();
        var left = last.LeaveAsync();
        using var counts = client.WatchCounts(["last"]);
        await counts.WaitUntilActiveAsync().InTime();

        Assert.Equal(1, counts.Counts["last"].Keys);
        await Task.WhenAll(new PresenceRoom(client, "release").JoinAsync("ann"), slow, left).InTime();
    }

    private async Task<PresenceHubClient> ConnectAsync(Setup setup)
    {
        var client = DisposeAfterTest(new PresenceHubClient($"{await StartAsync(setup)}"));
        await client.StartAsync().InTime();
        return client;
    }
}
