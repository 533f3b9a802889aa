namespace PresenceTracker.EndToEndTests.Simulations;

public sealed class ReplayCommandTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(18)]
    public async Task Same_seed_produces_the_same_trace_in_any_process_and_another_seed_does_not(ulong seed)
    {
        var first = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        var second = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        await using var other = new SimulatorProcess("replay", "--seed", $"{seed}");
        var printed = await other.OutputAsync();

        Assert.Equal(first.TraceHash, second.TraceHash);
        Assert.NotEqual(first.TraceHash, PresenceTracker.Simulator.Simulation.Run(seed + 1, isTraced: true).TraceHash);
        Assert.Contains($"trace {first.TraceHash:x16}", printed, StringComparison.Ordinal);
        await other.AssertCleanExitAsync();
    }

    [Fact]
    public async Task Invalid_argument_exits_with_code_1()
    {
        await using var swarm = new SimulatorProcess("swarm", "--seeds", "many");

        Assert.Equal(1, await swarm.ExitedAsync());
    }
}
