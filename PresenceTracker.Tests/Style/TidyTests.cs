using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace PresenceTracker.Tests.Style;

/// <summary>Source conventions that the compiler and the formatter do not enforce.</summary>
public sealed partial class TidyTests
{
    private const int WidthMax = 140;

    private static readonly string[] Files = [.. Repository.SourceFiles()];
    private static readonly ConcurrentDictionary<string, CompilationUnitSyntax> Parsed = new();

    // Public types whose layer decides their folder. Applications import them with the feature that uses them.
    private static readonly string[] FilesInAnotherNamespace =
    [
        "PresenceTracker/Subscriptions/KeyChange.cs",
        "PresenceTracker/Wire/PresenceNews.cs",
        "PresenceTracker.SignalR/Configuration/PresenceApiOptions.cs",
        "PresenceTracker.SignalR/Configuration/PresenceHubOptions.cs",
        "PresenceTracker.SignalR/Errors/PresenceRefusedException.cs",
    ];

    private static IEnumerable<string> InProcessFiles =>
        Files.Where(file => file.StartsWith("PresenceTracker.Tests/", StringComparison.Ordinal));

    [Fact]
    public void Source_scan_finds_the_known_files()
    {
        Assert.Contains("PresenceTracker/Tracker.cs", Files);
        Assert.Contains("PresenceTracker.Protocol/Replication/PresenceSet.cs", Files);
        Assert.Contains("PresenceTracker.Tests/Style/TidyTests.cs", InProcessFiles);
    }

    /// <summary>The formatter wraps code, but not comments.</summary>
    [Fact]
    public void Comments_fit_the_line_width() =>
        AssertNone(
            from file in Files
            from line in Repository.Read(file).Split('\n').Index()
            where line.Item.Length > WidthMax && line.Item.TrimStart().StartsWith("//", StringComparison.Ordinal)
            select $"{file}:{line.Index + 1} has {line.Item.Length} characters"
        );

    /// <summary>Users find extension methods in the namespace of the extended type, and the main types in the root namespace.</summary>
    [Fact]
    public void Namespaces_match_folders() =>
        AssertNone(
            from file in Files
            where file.StartsWith("PresenceTracker", StringComparison.Ordinal) && !FilesInAnotherNamespace.Contains(file)
            from declaration in Parse(file).Members.OfType<BaseNamespaceDeclarationSyntax>()
            let name = declaration.Name.ToString()
            where name.StartsWith("PresenceTracker.", StringComparison.Ordinal) && name != file[..file.LastIndexOf('/')].Replace('/', '.')
            select $"{file} is in the namespace {name}"
        );

    /// <summary>Small types that belong together share a file, which is named after their subject. A program may be one file.</summary>
    [Fact]
    public void A_file_with_one_type_has_the_name_of_that_type() =>
        AssertNone(
            from file in Files
            let root = Parse(file)
            let types = root.DescendantNodes(node => node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax)
                .OfType<BaseTypeDeclarationSyntax>()
                .ToList()
            where types.Count == 1 && !root.Members.OfType<GlobalStatementSyntax>().Any()
            where
                types[0].Identifier.Text != Path.GetFileName(file).Replace(".cshtml", "Model", StringComparison.Ordinal).Split('{', '.')[0]
            select $"{file} declares {types[0].Identifier.Text}"
        );

    [Fact]
    public void Sources_contain_no_unfinished_work_markers() =>
        AssertNone(
            from file in Files
            let words = Unfinished().Matches(Repository.Read(file))
            where words.Count > 0
            select $"{file} contains {words[0].Value}"
        );

    [Fact]
    public void Tests_that_have_a_long_form_are_selected_by_the_long_run() =>
        AssertNone(
            from file in InProcessFiles
            where file.EndsWith("Tests.cs", StringComparison.Ordinal)
            let text = Repository.Read(file)
            where text.Contains("LongTests.AreOn") || text.Contains("LongTests.Rounds")
            where !text.Contains("Suite.Sampled") && !text.Contains("Suite.Slow") && Path.GetFileName(file) != "LongTests.cs"
            select $"{file} has a long form that never runs. Add [Trait(Suite.Name, Suite.Sampled)]."
        );

    [Fact]
    public void In_process_tests_start_no_process() =>
        AssertNone(
            from file in InProcessFiles
            where StartsProcess().IsMatch(Repository.Read(file))
            select $"{file} starts a process. Move the test to PresenceTracker.EndToEndTests."
        );

    [Fact]
    public void Protocol_references_only_the_base_library_and_hashing()
    {
        var baseLibrary = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        var references = typeof(PresenceSet).Assembly.GetReferencedAssemblies().Select(name => name.Name!).ToList();

        Assert.Contains("System.IO.Hashing", references);
        Assert.All(references, name =>
            Assert.True(name == "System.IO.Hashing" || File.Exists(Path.Combine(baseLibrary, name + ".dll")), $"the core references {name}")
        );
        Assert.DoesNotContain(references, name => name.StartsWith("System.Net", StringComparison.Ordinal));
    }

    private static void AssertNone(IEnumerable<string> violations)
    {
        var found = violations.ToList();
        Assert.True(found.Count == 0, string.Join('\n', found));
    }

    private static CompilationUnitSyntax Parse(string file) =>
        Parsed.GetOrAdd(file, _ => CSharpSyntaxTree.ParseText(Repository.Read(file)).GetCompilationUnitRoot());

    // The brackets keep the pattern from matching its own source.
    [GeneratedRegex("TO[D]O|TB[D]|FIXM[E]|HAC[K]")]
    private static partial Regex Unfinished();

    [GeneratedRegex(@"\bProcess\.Start\(|\bnew Process(StartInfo)?\b")]
    private static partial Regex StartsProcess();
}
