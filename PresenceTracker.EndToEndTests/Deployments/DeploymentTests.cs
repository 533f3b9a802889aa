using PresenceTracker.Host;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Runs the <c>deploy</c> benchmarks at a small size, and checks the results that do not depend on speed.</summary>
public sealed class DeploymentTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Replacing_every_Host_shows_no_user_offline_and_loses_no_message() =>
        Assert.Equal(0, (await DeployAsync("deploy-large"))["users reported to the webhook as gone"]);

    [Fact]
    public Task Replacing_every_server_of_an_application_with_a_slow_authorizer_shows_no_user_offline() => DeployAsync("deploy-app");

    private async Task<Dictionary<string, double>> DeployAsync(string benchmark)
    {
        using var folder = new TestFolder();
        var (file, project) = (folder.Write("results.json", ""), Path.Combine(Repository.Root, "PresenceTracker.Benchmarks"));
        await using var run = new ChildProcess(
            benchmark,
            "dotnet",
            [
                .. (string[])["run", "--project", project, "--property:BuildProjectReferences=false", "--property:RunAnalyzers=false"],
                .. (string[])["--", "scenarios", "--only", benchmark, "--clients", "1800", "--servers", "2", "--long", "--json", file],
                .. (string[])["--host", typeof(HostProgram).Assembly.Location],
            ]
        );
        await Eventually.HoldsAsync($"{benchmark} to end", TimeSpan.FromMinutes(10), () => Task.FromResult(run.HasExited ? null : run.Log));
        output.WriteLine(run.Log);

        var lines = JsonNode.Parse(await File.ReadAllTextAsync(file))!.AsArray();
        var results = lines.ToDictionary(line => (string)line!["What"]!, line => (double)line!["Ours"]!);
        Assert.Equal(0, results["users shown offline, of 1,800"]);
        Assert.Equal(0, results["messages lost without a notice, or received twice"]);
        Assert.Equal(0, results["kill -9: users shown offline"]);
        Assert.Equal(0, results["notices of missed messages"]);
        Assert.NotEqual(0, results["messages received"]);
        Assert.Contains("Drained ", run.Log, StringComparison.Ordinal);
        return results;
    }
}
