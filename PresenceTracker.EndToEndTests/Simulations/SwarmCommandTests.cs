using PresenceTracker.Simulator;

namespace PresenceTracker.EndToEndTests.Simulations;

public sealed class SwarmCommandTests(ITestOutputHelper output)
{
    /// <summary>From 300 seeds on, the command also fails if a kind of fault had no effect, or if convergence was too slow.</summary>
    [Fact]
    public async Task The_first_seeds_pass_every_checker()
    {
        var seeds = LongTests.AreOn ? 300 : 100;

        var printed = await ConsoleProcess.ExecuteAsync("dotnet", typeof(SwarmOptions).Assembly.Location, "swarm", "--seeds", $"{seeds}");

        Assert.Contains($"{seeds / 2} of {seeds} seeds, 0 failed", printed, StringComparison.Ordinal);
        Figures.Print(
            output,
            Assert.Single(printed.Split('\n'), line => line.StartsWith($"{seeds} seeds, 0 failed", StringComparison.Ordinal))
        );
    }
}
