using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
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
        var compiled = Compile(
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
            .Select((snippet, index) => (Snippet: snippet, Run: methods[NameOf(index)]))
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

    private static string NameOf(int snippet) => $"Piece{snippet}";

    private static Assembly Compile(IEnumerable<Example> snippets)
    {
        var trees = snippets
            .Select((snippet, index) => CSharpSyntaxTree.ParseText(WrapInClass(snippet, index)))
            .Prepend(CSharpSyntaxTree.ParseText($"{ManualTests.Usings}\nglobal using static PresenceTracker.Tests.Docs.Given;"));
        using var assembly = new MemoryStream();
        var diagnostics = CSharpCompilation
            .Create(
                "Pieces",
                trees,
                CompiledProgram.References,
                new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable)
            )
            .Emit(assembly)
            .Diagnostics;

        var errors = diagnostics
            .Where(error => error.Severity == DiagnosticSeverity.Error)
            .Select(error => $"{error.Location.GetMappedLineSpan()}: {error.GetMessage(null)}")
            .ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
        return Assembly.Load(assembly.ToArray());
    }

    /// <summary>Puts a snippet's statements into a method, and its methods into a class that derives from <see cref="Given"/>.</summary>
    private static string WrapInClass(Example snippet, int index)
    {
        var root = CSharpSyntaxTree.ParseText(snippet.Text).GetCompilationUnitRoot();
        var methods = root
            .Members.OfType<GlobalStatementSyntax>()
            .Where(member => member.Statement is LocalFunctionStatementSyntax function && function.Modifiers.Any(SyntaxKind.PublicKeyword))
            .ToList();
        var statements = root.Members.OfType<GlobalStatementSyntax>().Except(methods);
        var types = root.Members.Where(member => member is not GlobalStatementSyntax);

        return $$"""
            namespace Of{{Path.GetFileNameWithoutExtension(snippet.Page).Replace('-', '_')}}
            {
            {{WithLineDirectives(root.Usings)}}
            {{WithLineDirectives(types)}}
            public abstract class {{NameOf(index)}} : PresenceTracker.Tests.Docs.Given
            {
            {{WithLineDirectives(methods)}}
            public static async System.Threading.Tasks.Task RunAsync()
            {
            {{WithLineDirectives(statements)}}
            }
            }
            }
            """;

        string WithLineDirectives(IEnumerable<SyntaxNode> nodes) =>
            string.Concat(
                nodes.Select(node =>
                    $"\n#line {snippet.Line + node.GetLocation().GetLineSpan().StartLinePosition.Line} "
                    + $"\"{snippet.Page}\"\n{node.ToString()}\n#line default"
                )
            );
    }
}
