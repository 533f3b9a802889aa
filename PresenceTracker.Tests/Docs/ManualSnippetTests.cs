using System.Reflection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Clients.Gateway;

namespace PresenceTracker.Tests.Docs;

/// <summary>Compiles and runs every C# snippet in the manual.</summary>
[Trait(Suite.Name, Suite.Slow)]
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
        var classes = compiled.GetTypes().Where(type => type.BaseType == typeof(Given)).ToDictionary(type => type.Name);
        var pieces = snippets.Select((snippet, index) => new Piece(snippet, classes[Snippets.NameOf(index)])).ToList();
        await AssertEachApplicationWorksAsync(pieces.FindAll(piece => piece.Snippet.ConfiguresApplication), compiled);
        var runs = pieces
            .Where(piece => !piece.Snippet.ConfiguresApplication)
            .Select(piece => (piece.Snippet, Run: piece.Method("RunAsync")))
            .ToLookup(run => run.Snippet.Text.Split('\n').Any(line => line.StartsWith("await foreach", StringComparison.Ordinal)));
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

    /// <summary>Each snippet gets an application of its own, with only the services that its page has added up to there.</summary>
    private static async Task AssertEachApplicationWorksAsync(List<Piece> pieces, Assembly compiled)
    {
        Assert.True(pieces.Count > 20, $"only {pieces.Count} are found");
        var readersOwn = compiled.GetTypes().Concat(typeof(Given).GetNestedTypes()).Where(type => type.IsInterface).ToList();
        List<string> failures = [];
        foreach (var piece in pieces)
        {
            await using var application = Given.Application = new QuickStartApplication(readersOwn);
            var error = await Record.ExceptionAsync(async () =>
            {
                foreach (var earlier in pieces.TakeWhile(other => other != piece).Where(other => other.Snippet.Page == piece.Snippet.Page))
                {
                    await earlier.Method("AddServicesAsync")();

                    // The authorizers of a page are alternatives.
                    application
                        .Builder.Services.RemoveAll<IPresenceAuthorizer>()
                        .AddSingleton<IPresenceAuthorizer, StandardPresenceAuthorizer>();
                }

                await piece.Method("RunAsync")().InTime();
                await application.AssertWorksAsync().InTime();
            });
            if (error is not null)
                failures.Add($"{piece.Snippet}: {error.Message}");
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    private sealed record Piece(Example Snippet, Type Class)
    {
        public Func<Task> Method(string name) => Class.GetMethod(name)!.CreateDelegate<Func<Task>>();
    }
}
