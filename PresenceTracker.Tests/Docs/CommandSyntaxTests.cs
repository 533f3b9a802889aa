using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.Docs;

public sealed partial class CommandSyntaxTests
{
    // Every README, and the pages of "Getting started".
    private static readonly string[] Pages =
    [
        "README.md",
        "clients/js/README.md",
        "samples/README.md",
        .. Directory
            .GetDirectories(Repository.Root, "PresenceTracker*")
            .Select(folder => $"{Path.GetFileName(folder)}/README.md")
            .Where(page => File.Exists(Path.Combine(Repository.Root, page))),
        .. Manual.Pages.Where(page => page.StartsWith("docs/getting-started/", StringComparison.Ordinal)),
    ];

    internal static IEnumerable<string> Commands =>
        from page in Pages
        from example in Example.In(page)
        where example.Language == "sh"
        from line in example.Text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        select line;

    /// <summary>An interactive zsh and cmd have no comments, and PowerShell has other continuations and assignments.</summary>
    [Fact]
    public void Commands_use_no_syntax_that_only_some_shells_have()
    {
        Assert.NotEmpty(Commands);
        Assert.DoesNotContain(Commands, UnportableSyntax().IsMatch);
    }

    [GeneratedRegex(@"(^| )#|\\$|^(export |\w+=|\./)|\$\(")]
    private static partial Regex UnportableSyntax();
}
