using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>Compiles a small console program, failing on warnings, and runs it as a child process with the tests' dependencies.</summary>
internal sealed class CompiledProgram : IDisposable
{
    // The implicit usings of a console project.
    private const string ImplicitUsings =
        "global using System; global using System.Collections.Generic; global using System.Linq; global using System.Threading; "
        + "global using System.Threading.Tasks;";

    // Warnings about references to older assembly versions. The SDK suppresses them too.
    private static readonly string[] AssemblyVersionWarnings = ["CS1701", "CS1702"];

    // The program is placed beside this assembly, so that it finds the same dependencies.
    private readonly string _neighbor;
    private readonly string _assemblyPath;

    /// <param name="usings">The program's global using directives.</param>
    /// <param name="release">The release to compile and run it with; null for the current code.</param>
    public CompiledProgram(string source, string usings = ImplicitUsings, string? assemblyName = null, HostFolder? release = null)
    {
        _neighbor = release?.Program ?? typeof(CompiledProgram).Assembly.Location;
        _assemblyPath = Path.Combine(Path.GetDirectoryName(_neighbor)!, $"program-{Guid.NewGuid():N}.dll");
        var result = CSharpCompilation
            .Create(
                assemblyName ?? Path.GetFileNameWithoutExtension(_assemblyPath),
                [CSharpSyntaxTree.ParseText(usings), CSharpSyntaxTree.ParseText(source)],
                CompilerInputs.References.Select(reference => release is null ? reference : InRelease(reference, release)),
                new CSharpCompilationOptions(
                    OutputKind.ConsoleApplication,
                    nullableContextOptions: NullableContextOptions.Enable,
                    specificDiagnosticOptions: AssemblyVersionWarnings.Select(id => KeyValuePair.Create(id, ReportDiagnostic.Suppress))
                )
            )
            .Emit(_assemblyPath);
        Assert.Equal(
            [],
            result.Diagnostics.Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning).Select(diagnostic => $"{diagnostic}")
        );
    }

    /// <summary>Returns the first C# code block of a Markdown page.</summary>
    public static string SourceIn(params string[] page) =>
        Repository.Read(page).ReplaceLineEndings("\n").Split("```csharp\n")[1].Split("```")[0];

    public ConsoleProcess Start(params string[] arguments)
    {
        return new ConsoleProcess(
            "dotnet",
            [
                "exec",
                "--runtimeconfig",
                Path.ChangeExtension(_neighbor, "runtimeconfig.json"),
                "--depsfile",
                Path.ChangeExtension(_neighbor, "deps.json"),
                _assemblyPath,
                .. arguments,
            ]
        );
    }

    public void Dispose() => File.Delete(_assemblyPath);

    private static MetadataReference InRelease(MetadataReference reference, HostFolder release)
    {
        var released = release.PathOf(Path.GetFileName(reference.Display!));
        return File.Exists(released) ? MetadataReference.CreateFromFile(released) : reference;
    }
}
