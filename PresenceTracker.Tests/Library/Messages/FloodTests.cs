namespace PresenceTracker.Tests.Library.Messages;

/// <summary>Application messages must not starve presence replication or failure detection.</summary>
public sealed class FloodTests(StallFreeClock clock) : SeveralNodesTest(count: 2), IClassFixture<StallFreeClock>
{
    protected override TimeProvider Clock => clock;

    [Fact]
    public async Task A_message_flood_blocks_no_presence_change_and_makes_no_node_look_dead()
    {
        await using var messages = await B.SubscribeMessagesAsync("flood").InTime();
        using var end = new CancellationTokenSource();
        var payload = new string('x', 60_000);
        var flood = Task.Run(async () =>
        {
            var sent = 0;
            for (; !end.IsCancellationRequested; sent++)
                await A.PublishAsync("flood", "text", payload);
            return sent;
        });
        await messages.TakeAsync(1);

        for (var n = 0; n < 20; n++)
        {
            await messages.TakeAsync(1);
            await A.TrackAsync(Room, $"{n}", Owner.Connection("c1")).InTime();
            await Expect.UntilAsync(() => B.Count(Room).Keys == n + 1, $"presence {n} to be seen");
            Assert.All(A.Nodes.Concat(B.Nodes), node => Assert.Equal(NodeState.Up, node.State));
        }

        Assert.False(flood.IsCompleted);
        await end.CancelAsync();
        Assert.True(await flood.InTime() > 20);
    }
}
