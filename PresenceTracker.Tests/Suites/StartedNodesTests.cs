namespace PresenceTracker.Tests.Suites;

public sealed class StartedNodesTests
{
    [Fact]
    public async Task A_node_is_reported_with_its_test_until_it_is_disposed()
    {
        var nodes = StartedNodes.Record();

        await using (PresenceNode.StartInMemory())
        {
            var start = await nodes.FindRunningAsync(TimeSpan.Zero);
            Assert.Contains(nameof(StartedNodesTests), $"{start}", StringComparison.Ordinal);
        }

        Assert.Null(await nodes.FindRunningAsync(Expect.WaitTimeout));
    }
}
