using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.Docs;

/// <summary>Checks the documentation's links, names and tables against the repository.</summary>
public sealed class DocumentationTests
{
    private static readonly HashSet<string?> SourceNames = [.. Repository.SourceFiles().Select(Path.GetFileNameWithoutExtension)];
    private static readonly string Root = Repository.Root;

    // Includes the READMEs of the packages, the samples and the JavaScript client, and the generated results.
    private static readonly string[] Paths =
    [
        .. Directory
            .EnumerateFiles(Root, "*.md")
            .Concat(Directory.EnumerateFiles(Path.Combine(Root, "docs"), "*.md", SearchOption.AllDirectories))
            .Concat(
                Directory
                    .EnumerateDirectories(Root)
                    .Append(Path.Combine(Root, "clients", "js"))
                    .Append(Path.Combine(Root, "samples", "TeamChat"))
                    .SelectMany(folder => Directory.EnumerateFiles(folder, "*.md"))
            )
            .Select(path => Path.GetRelativePath(Root, path))
            .Distinct(),
    ];

    public static TheoryData<string> Pages => [.. Paths];

    [Theory]
    [MemberData(nameof(Pages))]
    public void A_page_names_only_files_that_exist(string page)
    {
        var text = Repository.Read(page);
        var folder = Path.GetDirectoryName(Path.Combine(Root, page))!;
        var links = Regex
            .Matches(text, @"\]\((?!https?:|#)([^)#\s]+)(#[^)]*)?\)")
            .Select(match => Path.Combine(folder, match.Groups[1].Value));
        var paths = Regex
            .Matches(text, @"`((?:PresenceTracker[\w.]*|docs|config|\.ci)/[\w./-]+)`")
            .Select(match => Path.Combine(Root, match.Groups[1].Value));

        Assert.Equal([], links.Concat(paths).Where(path => !Path.Exists(path)).ToArray());
    }

    [Theory]
    [MemberData(nameof(Pages))]
    public void A_page_links_only_to_sections_that_exist(string page)
    {
        var folder = Path.GetDirectoryName(Path.Combine(Root, page))!;
        var links = Regex
            .Matches(Repository.Read(page), @"\]\((?!https?:)([^)#\s]*)#([^)]+)\)")
            .Select(match =>
                (
                    Page: match.Groups[1].Length > 0 ? Path.Combine(folder, match.Groups[1].Value) : Path.Combine(Root, page),
                    Section: match.Groups[2].Value
                )
            );

        Assert.Equal([], links.Where(link => !SectionsOf(link.Page).Contains(link.Section)).ToArray());
    }

    /// <summary>Such files would collide on the case-insensitive file systems of Windows and macOS.</summary>
    [Fact]
    public void No_two_page_names_differ_only_in_case() =>
        Assert.Equal(
            [],
            Paths
                .GroupBy(page => page, StringComparer.OrdinalIgnoreCase)
                .Where(pages => pages.Count() > 1)
                .Select(pages => string.Join(", ", pages))
        );

    [Theory]
    [MemberData(nameof(Pages))]
    public void A_page_names_only_tests_that_exist(string page)
    {
        var named = Regex.Matches(Repository.Read(page), @"`(\w+Tests)`").Select(match => match.Groups[1].Value);

        Assert.Equal([], named.Where(name => !SourceNames.Contains(name)).ToArray());
    }

    [Fact]
    public void Recommended_remoting_settings_match_the_code()
    {
        var page = Repository.Read("docs", "operations", "actor-system-security.md");
        var blocks = Regex.Matches(page, "```hocon\n(.*?)```", RegexOptions.Singleline);

        Assert.Equal(
            RemotingSetting
                .All.Where(setting => setting.Scope == SettingScope.Every)
                .Select(setting => $"{setting.Key} = \"{setting.Value}\""),
            blocks[0].Groups[1].Value.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        );
    }

    [Fact]
    public void Every_metric_is_described()
    {
        var page = Repository.Read("docs", "reference", "metrics.md");
        var code = Repository.Read("PresenceTracker", "Diagnostics", "PresenceMetrics.cs");
        var names = Regex.Matches(code, @"""(presence\.[a-z.]+)""").Select(match => match.Groups[1].Value).ToList();

        Assert.NotEmpty(names);
        Assert.Equal([], names.Where(name => !page.Contains($"`{name}`", StringComparison.Ordinal)).ToArray());
    }

    [Fact]
    public void Documented_protocol_version_matches_the_code() =>
        Assert.Equal($"{ProtocolVersions.Own.Newest}", SingleMatch(@"^Version (\d+)\.", "docs", "internals", "protocol.md"));

    [Fact]
    public void Every_node_message_is_documented()
    {
        var page = Repository.Read("docs", "internals", "protocol.md");

        Assert.Equal(
            [],
            PresenceSerializer
                .Kinds.Select(kind => kind.Manifest)
                .Where(manifest => !page.Contains($"`{manifest}`", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void Every_test_folder_mirrors_a_source_folder_or_is_documented()
    {
        var page = Repository.Read("docs", "internals", "testing.md");
        var tests = Path.Combine(Root, "PresenceTracker.Tests");
        var folders = Directory
            .EnumerateFiles(tests, "*Tests.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(tests, Path.GetDirectoryName(file)!).Replace(Path.DirectorySeparatorChar, '/'))
            .Distinct()
            .ToList();

        Assert.Contains("Docs", folders);
        Assert.Equal(
            [],
            folders.Where(folder => !MirrorsSource(folder) && !page.Contains($"| `{folder}` |", StringComparison.Ordinal)).ToArray()
        );

        // Source folders are documented in the source layout, which the next test checks.
        static bool MirrorsSource(string folder) =>
            Directory.Exists(Path.Combine(Root, $"PresenceTracker.{folder}".Replace(".Library", "", StringComparison.Ordinal)));
    }

    /// <summary><c>.ci/long</c> runs every folder except <c>Support</c>, so a test outside those folders would never run.</summary>
    [Fact]
    public void Every_end_to_end_test_is_in_a_documented_area()
    {
        var table = Repository.Read("docs", "internals", "testing.md").Split("### Areas")[1].Split("\n#")[0];
        var documented = Regex.Matches(table, @"^\| `(\w+)` \|", RegexOptions.Multiline).Select(row => row.Groups[1].Value);
        var folders =
            from file in Repository.SourceFiles()
            where
                file.StartsWith("PresenceTracker.EndToEndTests/", StringComparison.Ordinal)
                && file.EndsWith("Tests.cs", StringComparison.Ordinal)
            select file.Split('/')[1];

        Assert.Equal(folders.Union([Suite.Slow, Suite.Sampled]).Order(), documented.Order());
    }

    [Fact]
    public void Documented_source_layout_matches_the_folders()
    {
        var tree = string.Concat(
            from page in new[] { "docs/internals/architecture.md", "docs/internals/testing.md", "PresenceTracker.Benchmarks/results.md" }
            from block in Regex.Matches(Repository.Read(page), "```text\n(PresenceTracker.*?)```", RegexOptions.Singleline)
            select block.Groups[1].Value
        );
        var project = "";
        var named = new List<string>();
        foreach (var line in tree.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var names = Regex
                .Match(line, @"^\s*(\S+/ ?)+")
                .Value.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(name => name.TrimEnd('/'))
                .ToList();
            if (line[0] != ' ')
                project = names[0];
            named.AddRange(line[0] != ' ' ? names : names.Select(name => $"{project}/{name}"));
        }

        var projects = Directory.EnumerateDirectories(Root, "PresenceTracker*").Select(path => Path.GetFileName(path)).ToList();
        var folders = projects
            .Where(name => !name.EndsWith("Tests", StringComparison.Ordinal))
            .SelectMany(name => Directory.EnumerateDirectories(Path.Combine(Root, name)))
            .Where(path => Path.GetFileName(path) is not ("bin" or "obj") && Directory.EnumerateFiles(path, "*.cs").Any())
            .Select(path => Path.GetRelativePath(Root, path).Replace('\\', '/'));

        Assert.Equal([], projects.Concat(folders).Except(named));
        Assert.Equal([], named.Where(path => !Directory.Exists(Path.Combine(Root, path))));
    }

    private static string SingleMatch(string pattern, params string[] page) =>
        Assert.Single(Regex.Matches(Repository.Read(page), pattern, RegexOptions.Multiline).Select(match => match.Groups[1].Value));

    /// <summary>Returns a page's anchors as GitHub generates them: lowercase, without punctuation, and with hyphens for spaces.</summary>
    private static IEnumerable<string> SectionsOf(string path) =>
        Regex
            .Matches(File.ReadAllText(path), "^#+ (.+)$", RegexOptions.Multiline)
            .Select(heading => Regex.Replace(heading.Groups[1].Value.ToLowerInvariant(), @"[^\w\- ]", "").Replace(' ', '-'));
}
