using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace PresenceTracker.Simulator.Mutants;

/// <summary>Compiles the protocol and the simulator with the edits of a mutant. Unchanged files are parsed only once.</summary>
/// <param name="simulation">The type of simulation to run.</param>
internal sealed class MutantCompiler(SourceTree sources, Type simulation)
{
    public const string Protocol = "PresenceTracker.Protocol";
    public const string Simulator = "PresenceTracker.Simulator";

    // The implicit usings of the SDK. The project files list the others.
    private const string SdkUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    // The code that starts simulations is not needed in the compiled copy.
    private static readonly ImmutableArray<string> Drivers =
    [
        $"{Simulator}/Commands/",
        $"{Simulator}/Measurements/",
        $"{Simulator}/Mutants/",
        $"{Simulator}/Program.cs",
    ];

    private static readonly CSharpParseOptions ParseOptions = new(LanguageVersion.Latest);

    private readonly SortedDictionary<string, SyntaxTree> _parsed = new(StringComparer.Ordinal);
    private readonly ImmutableArray<PortableExecutableReference> _references =
    [
        .. from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        where !Path.GetFileName(path).StartsWith("PresenceTracker", StringComparison.Ordinal)
        select MetadataReference.CreateFromFile(path),
    ];

    /// <summary>Compiles and loads a copy of the protocol and the simulator with these edits.</summary>
    /// <exception cref="InvalidOperationException">
    /// A text to replace does not occur exactly once in its file, or the result does not compile.
    /// </exception>
    public MutantAssemblies Compile(ImmutableArray<SourceEdit> edits)
    {
        foreach (var edit in edits.Where(edit => edit.CountIn(sources.Read(edit.File)) != 1))
        {
            throw new InvalidOperationException($"The patched text must occur exactly once in {edit.File}: {edit.Text}");
        }

        var protocol = Compile(Protocol, edits, _references);
        var simulator = Compile(Simulator, edits, [.. _references, protocol.ToMetadataReference()]);
        return new MutantAssemblies([Emit(protocol), Emit(simulator)], simulation);
    }

    private static byte[] Emit(CSharpCompilation compilation)
    {
        using var image = new MemoryStream();
        var result = compilation.Emit(image);
        return result.Success
            ? image.ToArray()
            : throw new InvalidOperationException(
                string.Join('\n', result.Diagnostics.Where(found => found.Severity == DiagnosticSeverity.Error))
            );
    }

    private CSharpCompilation Compile(string project, ImmutableArray<SourceEdit> edits, IEnumerable<MetadataReference> references)
    {
        var trees =
            from file in sources.FilesOf(project)
            where !Drivers.Any(driver => file.StartsWith(driver, StringComparison.Ordinal))
            let fileEdits = edits.Where(edit => edit.File == file).ToList()
            select fileEdits.Count == 0 ? Parsed(file) : Parse(file, fileEdits.Aggregate(sources.Read(file), Apply));
        var usings =
            from include in XDocument.Parse(sources.Read($"{project}/{project}.csproj")).Descendants("Using")
            select $"global using {include.Attribute("Include")!.Value};";
        var generated = CSharpSyntaxTree.ParseText(
            $"{SdkUsings}\n{string.Join('\n', usings)}\n[assembly: System.Runtime.CompilerServices.InternalsVisibleTo(\"{Simulator}\")]",
            ParseOptions
        );
        return CSharpCompilation.Create(
            project,
            [.. trees, generated],
            references,
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary,
                optimizationLevel: OptimizationLevel.Release,
                nullableContextOptions: NullableContextOptions.Enable
            )
        );
    }

    private SyntaxTree Parsed(string file)
    {
        if (!_parsed.TryGetValue(file, out var tree))
        {
            _parsed[file] = tree = Parse(file, sources.Read(file));
        }

        return tree;
    }

    private static string Apply(string source, SourceEdit edit) => source.Replace(edit.Text, edit.Replacement, StringComparison.Ordinal);

    private static SyntaxTree Parse(string file, string text) => CSharpSyntaxTree.ParseText(text, ParseOptions, file);
}
