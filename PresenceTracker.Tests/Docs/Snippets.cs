using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace PresenceTracker.Tests.Docs;

/// <summary>Compiles C# snippets of the manual, and loads them into this process.</summary>
internal static class Snippets
{
    public static string NameOf(int snippet) => $"Piece{snippet}";

    /// <param name="parameters">The parameters of each <c>RunAsync</c> method, which hide the variables of <see cref="Given"/>.</param>
    public static Assembly Compile(IEnumerable<Example> snippets, string parameters = "")
    {
        var trees = snippets
            .Select((snippet, index) => CSharpSyntaxTree.ParseText(WrapInClass(snippet, index, parameters)))
            .Prepend(CSharpSyntaxTree.ParseText($"{CompilerInputs.WebUsings}\nglobal using static PresenceTracker.Tests.Docs.Given;"))
            .Append(CSharpSyntaxTree.ParseText($"global using {nameof(AppDb)} = {typeof(AppDb).FullName};"))
            .Append(CSharpSyntaxTree.ParseText($"global using static {typeof(AzureStandIn).FullName};"));
        using var assembly = new MemoryStream();
        var diagnostics = CSharpCompilation
            .Create(
                "Pieces",
                trees,
                CompilerInputs.References,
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

    /// <summary>
    /// Puts a snippet's statements into <c>RunAsync</c>, and its methods into a class that derives from <see cref="Given"/>.
    /// <c>AddServicesAsync</c> has only the statements that come before the application is built.
    /// </summary>
    private static string WrapInClass(Example snippet, int index, string parameters)
    {
        var root = CSharpSyntaxTree.ParseText(snippet.Text).GetCompilationUnitRoot();
        var methods = root
            .Members.OfType<GlobalStatementSyntax>()
            .Where(member => member.Statement is LocalFunctionStatementSyntax function && function.Modifiers.Any(SyntaxKind.PublicKeyword))
            .ToList();
        var statements = root.Members.OfType<GlobalStatementSyntax>().Except(methods);
        var beforeBuild = statements.TakeWhile(statement =>
            snippet.ConfiguresApplication && !statement.ToString().StartsWith("app.", StringComparison.Ordinal)
        );
        var types = root.Members.Where(member => member is not GlobalStatementSyntax);

        return $$"""
            namespace Of{{Path.GetFileNameWithoutExtension(snippet.Page).Replace('-', '_')}}
            {
            {{WithLineDirectives(root.Usings)}}
            {{WithLineDirectives(types)}}
            public abstract class {{NameOf(index)}} : PresenceTracker.Tests.Docs.Given
            {
            {{WithLineDirectives(methods)}}
            public static async System.Threading.Tasks.Task RunAsync({{parameters}})
            {
            {{WithLineDirectives(statements)}}
            }
            public static async System.Threading.Tasks.Task AddServicesAsync({{parameters}})
            {
            {{WithLineDirectives(beforeBuild)}}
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
