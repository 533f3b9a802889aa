using CsCheck;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>The .NET client converges after any mix of calls and faults.</summary>
public sealed class ClientModelTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void The_client_converges_and_becomes_idle_on_a_simulated_server() =>
        Gen.Select(ModelRun.Steps, Gen.Int, Gen.Bool, Gen.Bool).ForAll(Simulate, iter: LongTests.AreOn ? 10_000 : 300);

    [Theory]
    [Trait(Suite.Name, Suite.Slow)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task The_client_converges_on_a_real_server(uint seed)
    {
        await using var server = await RealServer.StartAsync();
        var run = new ModelRun(server);
        await using var client = run.Client;

        await run.RunAsync(ModelRun.Steps.Where(steps => steps.Length > 60).Generate(new PCG(stream: 1, seed), null, out _));
    }

    private static void Simulate((ModelStep[] Steps, int Seed, bool IsBasicHub, bool HasShortTokens) scenario)
    {
        var server = new SimulatedServer(scenario.Seed) { IsBasicHub = scenario.IsBasicHub };
        if (scenario.HasShortTokens)
            server.TokenLifetime = TimeSpan.FromSeconds(10);
        var run = new ModelRun(server);

        // On the simulated server, every await completes synchronously.
        run.RunAsync(scenario.Steps).GetAwaiter().GetResult();

        Assert.Equal(run.Friends, Assert.Single(server.Connections).WatchedKeys);
        server.Calls.Clear();
        server.Time.Advance(seconds: 3600);
        Assert.Empty(server.Calls);

        foreach (var view in run.Views)
            view.Dispose();
        server.Time.Advance(seconds: 1);
        Assert.Empty(Assert.Single(server.Connections).Views);
    }
}
