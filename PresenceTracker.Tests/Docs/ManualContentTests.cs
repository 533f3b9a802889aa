using System.Text.RegularExpressions;
using PresenceTracker.Host;
using PresenceTracker.Tests.Packages;

namespace PresenceTracker.Tests.Docs;

/// <summary>Checks of the manual that start no process: its navigation, settings and command lines.</summary>
public sealed class ManualContentTests
{
    [Fact]
    public void The_index_links_to_every_page()
    {
        var linked = Regex.Matches(Repository.Read("docs", "README.md"), @"\]\(([^)#]+)").Select(link => $"docs/{link.Groups[1].Value}");

        Assert.Equal(["README.md", "docs/README.md"], Manual.Pages.Except(linked));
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

    /// <summary><see cref="QuickStartTests"/> builds these programs from the packages and runs them.</summary>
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
}
