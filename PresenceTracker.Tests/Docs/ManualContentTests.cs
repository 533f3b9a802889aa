using System.Text.RegularExpressions;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Docs;

/// <summary>Checks of the manual that start no process: its navigation, settings and command lines.</summary>
public sealed class ManualContentTests
{
    private static IEnumerable<string> Guides =>
        Manual.Pages.Where(page => Regex.IsMatch(page, "^docs/(guides|getting-started)/(?!common-tasks)"));

    [Fact]
    public void The_index_links_to_every_page()
    {
        var linked = Regex.Matches(Repository.Read("docs", "README.md"), @"\]\(([^)#]+)").Select(link => $"docs/{link.Groups[1].Value}");

        Assert.Equal(["README.md", "docs/README.md"], Manual.Pages.Except(linked));
    }

    /// <summary><c>QuickStartTests</c> builds and runs the quick start.</summary>
    [Fact]
    public void The_README_opens_with_setup_lines_from_its_quick_start()
    {
        var first = Example.In("README.md").First();
        var program = ManualProgram.All.Single(program => program.Name == "Hello").Files["Program.cs"];

        Assert.Matches(@"(?s)\.AddPresence\(.*\.AllowTopics\(.*\.MapPresenceHub\(", first.Text);
        Assert.Equal(3, first.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);

        // The quick start has no sign-in, so it names no topics.
        Assert.Empty(Regex.Replace(first.Text, @"options => options\.AllowTopics\(.*?\)", "").Split('\n').Except(program.Split('\n')));
    }

    /// <summary><c>ManualTests</c> runs every program that is followed by its output.</summary>
    [Fact]
    public void The_README_has_a_program_that_tracks_lists_and_subscribes()
    {
        var program = Assert.Single(Example.In("README.md"), example => example.Printed.Count > 0);

        Assert.Equal("csharp", program.Language);
        Assert.Matches(@"(?s)\.TrackAsync\(.*\.List\(.*\.SubscribeAsync\(", program.Text);
    }

    /// <summary><c>RecordViewersTests</c> runs the sample, and adds the guide's last example to it.</summary>
    [Fact]
    public void The_record_viewers_guide_shows_the_code_of_the_HelpDesk_sample()
    {
        string[] files = ["Program.cs", "TicketRules.cs", "Pages/Shared/_Layout.cshtml"];
        var sample = WithoutSpaces(string.Concat(files.Select(file => Repository.Read("samples", "HelpDesk", file))));
        var paragraphs = Example.InGuide("record-viewers.md").Take(2).SelectMany(example => example.Text.Split("\n\n")).ToList();

        Assert.NotEmpty(paragraphs);
        Assert.All(paragraphs, paragraph => Assert.Contains(WithoutSpaces(paragraph), sample, StringComparison.Ordinal));

        static string WithoutSpaces(string text) => Regex.Replace(text, @"\s", "");
    }

    /// <summary>NuGet would take the newest version, which fails in a project for an earlier .NET.</summary>
    [Fact]
    public void Packages_of_ASP_NET_Core_are_added_with_a_version() =>
        Assert.Empty(
            Find(
                Manual.Pages,
                @"packages? `?Microsoft\.AspNetCore(?>[\w.]+)(?! --version ""11\.\*"")|`Microsoft\.AspNetCore[\w.]+` package"
            )
        );

    [Fact]
    public void Guides_leave_remarks_about_old_releases_to_the_upgrade_page() =>
        Assert.Empty(
            Find(
                Guides,
                @"(?i)\b(before|release|version|from|since) 0\.\d+\b(?! (s|seconds?|to)\b)|\b0\.\d+(\.0)? (node|server|client|or later)"
            )
        );

    /// <summary>A registry shows a README without the repository around it.</summary>
    [Fact]
    public void Package_READMEs_have_no_relative_links()
    {
        var packages = Directory
            .EnumerateDirectories(Repository.Root, "PresenceTracker*")
            .Append(Path.Combine(Repository.Root, "clients", "js"));

        Assert.Empty(Find(packages.Select(folder => Path.Combine(folder, "README.md")).Where(File.Exists), @"\]\((?!https?:|#)[^)]+\)"));
    }

    [Fact]
    public void HOCON_and_command_line_examples_are_valid()
    {
        var settings = Example.All.Where(example => example.Language == "hocon").ToList();
        var commands = Example
            .All.Where(example => example.Language == "sh")
            .SelectMany(example => example.Text.Split('\n'))
            .Select(line => line.Split("--project PresenceTracker.Host -- "))
            .Where(parts => parts.Length == 2)
            .Select(parts => parts[1])
            .ToList();
        List<string> errors = [];

        Assert.All(settings, example => new PresenceTrackerOptions { Hocon = example.Text }.Read());
        Assert.All(commands, command => HostArguments.Parse(command.Split(' ', StringSplitOptions.RemoveEmptyEntries), errors));
        Assert.NotEmpty(settings);
        Assert.NotEmpty(commands);
        Assert.Equal([], errors);
    }

    /// <summary><c>QuickStartTests</c> builds these programs from the packages and runs them.</summary>
    [Fact]
    public void Every_file_that_a_page_shows_belongs_to_a_program_that_is_built()
    {
        var files = Example.All.Where(example => example.File is not null).ToList();
        var built = ManualProgram.All.SelectMany(program => program.Files.Values).ToHashSet();

        Assert.NotEmpty(files);
        Assert.Equal(
            [],
            files.Where(file => file.Language != "razor" && !built.Contains(file.Text)).Select(file => $"{file}: {file.File}")
        );
        Assert.All(ManualProgram.All, program => Assert.Contains("Program.cs", program.Files.Keys));
    }

    private static IEnumerable<string> Find(IEnumerable<string> files, string pattern) =>
        files.SelectMany(file => Regex.Matches(Repository.Read(file), pattern).Select(match => $"{Path.GetFileName(file)}: {match}"));
}
