using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using PresenceTracker.Tests.Clients;

namespace PresenceTracker.Tests.Docs;

/// <summary>Compiles and runs every C# snippet in the manual.</summary>
[Trait(Suite.Name, Suite.Integration)]
public sealed class ManualPieceTests(ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    // The example address of an Akka.Cluster node in the manual.
    private const string Node = "10.0.0.4:4053";

    [Fact]
    public async Task Every_snippet_compiles_and_runs()
    {
        var pieces = Example.All.Where(example => example is { Language: "csharp", IsProgram: false }).ToList();
        Assert.True(pieces.Count > 20, $"only {pieces.Count} are found");
        var compiled = Compile(
            pieces.Select(piece => piece with { Text = piece.Text.Replace(Node, cluster.Tracker.Self.Address, StringComparison.Ordinal) })
        );

        var server = await HubApp.StartAsync(add: services => services.AddRazorComponents().AddInteractiveServerComponents().AddPresence());
        await using var given = await Given.StartAsync(server, cluster);
        var methods = compiled
            .GetTypes()
            .Where(type => type.BaseType == typeof(Given))
            .ToDictionary(type => type.Name, type => type.GetMethod("RunAsync")!.CreateDelegate<Func<Task>>());
        var runs = pieces
            .Select((piece, index) => (Piece: piece, Run: methods[NameOf(index)]))
            .ToLookup(run => run.Piece.Text.Contains("await foreach", StringComparison.Ordinal));
        var endless = runs[true].Select(run => (run.Piece, Run: run.Run())).ToList();
        foreach (var (piece, run) in runs[false])
        {
            var fault = await Record.ExceptionAsync(() => run().InTime());
            Assert.True(fault is null, $"{piece}: {fault}");
        }

        // Snippets that read a subscription run until the node stops.
        Assert.All(endless, one => Assert.False(one.Run.IsCompleted, $"{one.Piece}: {one.Run.Exception}"));
        await server.DisposeAsync();
        foreach (var (piece, run) in endless)
        {
            var end = await Record.ExceptionAsync(() => run.InTime());
            Assert.True(end is null or TrackerStoppedException, $"{piece}: {end}");
        }
    }

    private static string NameOf(int piece) => $"Piece{piece}";

    private static Assembly Compile(IEnumerable<Example> pieces)
    {
        var trees = pieces
            .Select((piece, index) => CSharpSyntaxTree.ParseText(Completed(piece, index)))
            .Prepend(CSharpSyntaxTree.ParseText($"{ManualTests.Usings}\nglobal using static PresenceTracker.Tests.Docs.Given;"));
        using var assembly = new MemoryStream();
        var faults = CSharpCompilation
            .Create(
                "Pieces",
                trees,
                CompiledProgram.References,
                new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable)
            )
            .Emit(assembly)
            .Diagnostics;

        var errors = faults
            .Where(fault => fault.Severity == DiagnosticSeverity.Error)
            .Select(fault => $"{fault.Location.GetMappedLineSpan()}: {fault.GetMessage(null)}")
            .ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
        return Assembly.Load(assembly.ToArray());
    }

    /// <summary>Puts a snippet's statements into a method, and its methods into a class that derives from <see cref="Given"/>.</summary>
    private static string Completed(Example piece, int index)
    {
        var root = CSharpSyntaxTree.ParseText(piece.Text).GetCompilationUnitRoot();
        var methods = root
            .Members.OfType<GlobalStatementSyntax>()
            .Where(member => member.Statement is LocalFunctionStatementSyntax function && function.Modifiers.Any(SyntaxKind.PublicKeyword))
            .ToList();
        var statements = root.Members.OfType<GlobalStatementSyntax>().Except(methods);
        var types = root.Members.Where(member => member is not GlobalStatementSyntax);

        return $$"""
            namespace Of{{Path.GetFileNameWithoutExtension(piece.Page).Replace('-', '_')}}
            {
            {{Placed(root.Usings)}}
            {{Placed(types)}}
            public abstract class {{NameOf(index)}} : PresenceTracker.Tests.Docs.Given
            {
            {{Placed(methods)}}
            public static async System.Threading.Tasks.Task RunAsync()
            {
            {{Placed(statements)}}
            }
            }
            }
            """;

        string Placed(IEnumerable<SyntaxNode> nodes) =>
            string.Concat(
                nodes.Select(node =>
                    $"\n#line {piece.Line + node.GetLocation().GetLineSpan().StartLinePosition.Line} "
                    + $"\"{piece.Page}\"\n{node.ToString()}\n#line default"
                )
            );
    }
}
