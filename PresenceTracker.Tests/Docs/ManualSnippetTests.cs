using PresenceTracker.Tests.Clients;

namespace PresenceTracker.Tests.Docs;

/// <summary>Compiles and runs every C# snippet in the manual.</summary>
[Trait(Suite.Name, Suite.Integration)]
public sealed class ManualSnippetTests(ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    // The example address of an Akka.Cluster node in the manual.
    private const string Node = "10.0.0.4:4053";

    [Fact]
    public async Task Every_snippet_compiles_and_runs()
    {
        var snippets = Example.All.Where(example => example is { Language: "csharp", IsProgram: false }).ToList();
        Assert.True(snippets.Count > 20, $"only {snippets.Count} are found");
        var compiled = Snippets.Compile(
            snippets.Select(snippet =>
                snippet with
                {
                    Text = snippet.Text.Replace(Node, cluster.Tracker.Self.Address, StringComparison.Ordinal),
                }
            )
        );

        var server = await HubApp.StartAsync(add: services => services.AddRazorComponents().AddInteractiveServerComponents().AddPresence());
        await using var given = await Given.StartAsync(server, cluster);
        var methods = compiled
            .GetTypes()
            .Where(type => type.BaseType == typeof(Given))
            .ToDictionary(type => type.Name, type => type.GetMethod("RunAsync")!.CreateDelegate<Func<Task>>());
        var runs = snippets
            .Select((snippet, index) => (Snippet: snippet, Run: methods[Snippets.NameOf(index)]))
            .ToLookup(run => run.Snippet.Text.Contains("await foreach", StringComparison.Ordinal));
        var endless = runs[true].Select(run => (run.Snippet, Run: run.Run())).ToList();
        foreach (var (snippet, run) in runs[false])
        {
            var error = await Record.ExceptionAsync(() => run().InTime());
            Assert.True(error is null, $"{snippet}: {error}");
        }

        // Snippets that read a subscription run until the node stops.
        Assert.All(endless, one => Assert.False(one.Run.IsCompleted, $"{one.Snippet}: {one.Run.Exception}"));
        await server.DisposeAsync();
        foreach (var (snippet, run) in endless)
        {
            var end = await Record.ExceptionAsync(() => run.InTime());
            Assert.True(end is null or TrackerStoppedException, $"{snippet}: {end}");
        }
    }
}
