using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

[Collection(BackgroundCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class SwarmCommandTests(ITestOutputHelper output)
{
    /// <summary>From 300 seeds on, the command also fails if a kind of fault had no effect, or if convergence was too slow.</summary>
    [Fact]
    public async Task The_first_300_seeds_pass_every_checker_converge_and_cover_every_fault()
    {
        var printed = await ConsoleProcess.ExecuteWhenIdleAsync(
            "dotnet",
            typeof(SwarmOptions).Assembly.Location,
            "swarm",
            "--seeds",
            "300"
        );

        Assert.Contains("150 of 300 seeds, 0 failed", printed, StringComparison.Ordinal);
        Figures.Print(output, Assert.Single(printed.Split('\n'), line => line.StartsWith("300 seeds, 0 failed", StringComparison.Ordinal)));
    }
}
