namespace PresenceTracker.Tests.Timeouts;

/// <summary>The hold under "Lost servers" in docs/reference/timeouts.md: how long a user who stays away remains listed.</summary>
public sealed class HoldTimeTests : VirtualNodesTest
{
    private const string Absent = "absent";

    private Tracker _lost = null!;
    private Tracker[] _others = null!;

    [Theory]
    [InlineData("shutdown")]
    [InlineData("kill")]
    [InlineData("power loss")]
    public async Task A_user_who_stays_away_leaves_after_16_to_26_s_if_the_others_are_back_at_once(string failure)
    {
        await StartAsync(users: 10);
        var began = Time.GetTimestamp();

        var losing = LoseNode(failure);
        await Time.AdvanceAsync(Seconds(1));
        await ConnectAsync(_others[0], Enumerable.Range(0, 10));

        await Time.UntilAsync(() => _others.Any(other => !other.IsOnline(Absent)));
        Assert.InRange(Time.GetElapsedTime(began), Seconds(16), Seconds(26));
        await Time.UntilAsync(() => _others.All(other => !other.IsOnline(Absent)));
        Assert.InRange(Time.GetElapsedTime(began), Seconds(16), Seconds(26));
        await Time.RunAsync(losing);
    }

    [Fact]
    public async Task A_user_who_stays_away_leaves_60_s_after_the_suspicion_although_others_still_arrive()
    {
        await StartAsync(users: 140);
        await LoseNode("kill");
        await Time.UntilAsync(() => _others[0].Nodes.Any(node => node.State != NodeState.Up));

        for (var second = 0; second < 59; second++)
        {
            await ConnectAsync(_others[0], Enumerable.Range(2 * second, 2));
            await Time.AdvanceAsync(Seconds(1));
        }

        Assert.InRange(await Time.UntilAsync(() => !_others[0].IsOnline(Absent)), Seconds(0.9), Seconds(1));
    }

    private static Task ConnectAsync(Tracker node, IEnumerable<int> users) =>
        Task.WhenAll(users.Select(user => node.TrackAsync(Room, $"user {user}", Owner.Connection($"c{user}")))).InTime();

    private async Task StartAsync(int users)
    {
        var nodes = await StartClusterAsync();
        (_lost, _others) = (nodes[0].Tracker, [.. nodes[1..].Select(node => node.Tracker)]);
        await _lost.TrackAsync(Room, Absent, Owner.Connection(Absent)).InTime();
        await ConnectAsync(_lost, Enumerable.Range(0, users));
        await Time.UntilAsync(() => _others.All(other => other.List(Room).KeyCount == users + 1));
        await Time.AdvanceAsync(Seconds(3));
    }

    private Task LoseNode(string failure)
    {
        if (failure == "shutdown")
            return _lost.LeaveAsync();
        if (failure == "kill")
            return InMemoryTransport.Of(_lost).Shutdown();

        Array.ForEach(_others, other => InMemoryTransport.Of(_lost).Partition(InMemoryTransport.Of(other)));
        return Task.CompletedTask;
    }
}
