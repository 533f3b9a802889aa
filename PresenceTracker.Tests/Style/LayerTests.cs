using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace PresenceTracker.Tests.Style;

/// <summary>Checks the layer order, which is the order of a project's folders under "Source layout" in architecture.md.</summary>
public sealed partial class LayerTests
{
    // How the layout lists the files that are directly in the project's folder.
    private const string RootFiles = "./";

    [Theory]
    [InlineData("PresenceTracker")]
    [InlineData("PresenceTracker.SignalR")]
    public void A_folder_uses_only_the_folders_listed_below_it(string project)
    {
        var layers = LayersOf(project);
        var files = Repository
            .SourceFiles()
            .Where(file => file.StartsWith($"{project}/", StringComparison.Ordinal))
            .Select(file => CSharpSyntaxTree.ParseText(Repository.Read(file), path: file))
            .ToList();
        Assert.NotEmpty(files);
        Assert.Equal(files.Select(FolderOf).Distinct().Order(), layers.Order());

        var compilation = Compile(project, files);
        var declarations = files
            .SelectMany(file => DeclaredNames(file).Select(name => (Name: name, File: file)))
            .ToLookup(declared => declared.Name, declared => declared.File);

        // Binding is slow, so only the names that a higher layer declares are bound.
        var violations = (
            from file in files
            let model = compilation.GetSemanticModel(file)
            from name in file.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>()
            from higher in declarations[name.Identifier.Text]
            where layers.IndexOf(FolderOf(higher)) < layers.IndexOf(FolderOf(file)) && RefersTo(model, name, higher)
            select $"{file.FilePath} uses {name.Identifier.Text} from the higher layer {FolderOf(higher)}"
        ).ToHashSet();

        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    /// <summary>Returns the project's folders, from the highest layer to the lowest.</summary>
    private static List<string> LayersOf(string project) =>
        [
            .. Repository
                .Read("docs", "internals", "architecture.md")
                .Split('\n')
                .SkipWhile(line => !line.StartsWith($"{project}/ ", StringComparison.Ordinal))
                .Skip(1)
                .TakeWhile(line => line.StartsWith(' '))
                .Select(line => line.Trim().Split(' ')[0]),
        ];

    private static string FolderOf(SyntaxTree file) => file.FilePath.Split('/') is [_, var folder, _, ..] ? $"{folder}/" : RootFiles;

    /// <summary>Returns the names through which other files can use this one: its top-level types and its extension methods.</summary>
    private static IEnumerable<string> DeclaredNames(SyntaxTree file) =>
        file.GetRoot()
            .DescendantNodes(node => node is not BaseMethodDeclarationSyntax)
            .Select(node =>
                node switch
                {
                    BaseTypeDeclarationSyntax { Parent: BaseNamespaceDeclarationSyntax } type => type.Identifier.Text,
                    DelegateDeclarationSyntax { Parent: BaseNamespaceDeclarationSyntax } type => type.Identifier.Text,
                    MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method
                        when first.Modifiers.Any(SyntaxKind.ThisKeyword) => method.Identifier.Text,
                    _ => null,
                }
            )
            .OfType<string>();

    private static bool RefersTo(SemanticModel model, SimpleNameSyntax name, SyntaxTree file)
    {
        var binding = model.GetSymbolInfo(name);
        var symbols = binding.Symbol is { } symbol ? [symbol] : binding.CandidateSymbols;
        return symbols.SelectMany(candidate => candidate.Locations).Any(location => location.SourceTree == file);
    }

    private static CSharpCompilation Compile(string project, List<SyntaxTree> files)
    {
        var usings = GlobalUsing()
            .Matches(Repository.Read(project, $"{project}.csproj"))
            .Select(match => match.Groups[1].Value)
            .Concat(["System", "System.Collections.Generic", "System.Linq", "System.Threading", "System.Threading.Tasks"])
            .Select(name => CSharpSyntaxTree.ParseText($"global using {name};"));
        var references = Assembly
            .Load(project)
            .GetReferencedAssemblies()
            .Select(Assembly.Load)
            .Append(typeof(object).Assembly)
            .Select(assembly => MetadataReference.CreateFromFile(assembly.Location));
        return CSharpCompilation.Create(project, [.. files, .. usings], references);
    }

    [GeneratedRegex("""<Using Include="([\w.]+)" />""")]
    private static partial Regex GlobalUsing();
}
