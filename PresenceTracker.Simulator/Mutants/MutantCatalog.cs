using System.Text.RegularExpressions;

namespace PresenceTracker.Simulator.Mutants;

/// <summary>Reads the planted bugs from <c>Mutants.md</c>.</summary>
internal static class MutantCatalog
{
    private const string Page = "PresenceTracker.Simulator/Mutants/Mutants.md";
    private const string BugPattern = @"^## (?<name>.+)\n\n(?<story>.+)\n\n```diff\n(?<patches>(?:.*\n)+?)```";
    private const string PatchPattern = @"^--- (?<file>.+)\n(?<lines>(?:(?!--- ).*\n)+)";

    public static ImmutableArray<Mutant> Read(SourceTree sources) =>
        [
            .. Regex
                .Matches(sources.Read(Page), BugPattern, RegexOptions.Multiline)
                .Select(bug => new Mutant(
                    bug.Groups["name"].Value,
                    bug.Groups["story"].Value,
                    [.. Regex.Matches(bug.Groups["patches"].Value, PatchPattern, RegexOptions.Multiline).Select(EditOf)]
                )),
        ];

    private static SourceEdit EditOf(Match patch)
    {
        var lines = patch.Groups["lines"].Value[..^1].Split('\n');
        return new SourceEdit(patch.Groups["file"].Value, Without('+'), Without('-'));

        string Without(char sign) =>
            string.Join('\n', lines.Where(line => !line.StartsWith(sign)).Select(line => line.Length == 0 ? line : line[1..]));
    }
}

/// <summary>A planted bug.</summary>
/// <param name="Description">The system that had the bug, and its effect.</param>
internal sealed record Mutant(string Name, string Description, ImmutableArray<SourceEdit> Edits);

/// <summary>One change of one file.</summary>
/// <param name="File">Relative to the root of the repository.</param>
/// <param name="Text">The text to replace, which must occur exactly once in the file.</param>
internal sealed record SourceEdit(string File, string Text, string Replacement)
{
    /// <summary>Counts the occurrences of the text in the source.</summary>
    public int CountIn(string source) => source.Split(Text).Length - 1;
}
