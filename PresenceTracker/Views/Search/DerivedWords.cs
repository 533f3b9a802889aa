using System.Text.RegularExpressions;

namespace PresenceTracker.Views.Search;

/// <summary>
/// Derives the further words by which users search for a name. A <em>compound</em> is a sequence of parts with no space between them, or
/// with only optional ones. Each part is a word, and so is the rest of the compound from that part on, without its separators. The compound
/// Dark_Knight42 has the words dark, knight, 42, darkknight42 and knight42.
/// </summary>
internal static partial class DerivedWords
{
    // These bound what a crafted name adds to the index.
    public const int CountMax = 32;
    private const int LengthMax = 32;

    // Devanagari writes a nasal before a consonant either as a letter with a virama, or as a dot (anusvara), which is ignored.
    [GeneratedRegex(@"[\u0919\u091E\u0923\u0928\u092E]\u094D(?=[\u0915-\u0939])")]
    private static partial Regex NasalLetter { get; }

    [GeneratedRegex(@"\u0902(?<labial>[\u092A-\u092D])?")]
    private static partial Regex NasalDot { get; }

    /// <param name="words">The ranges of the name's words, in order.</param>
    public static IEnumerable<string> Of(string name, List<Range> words)
    {
        var compounds = CompoundsOf(name, words);
        var parts = compounds.Where(compound => compound.Count > 1).SelectMany(compound => compound).Select(part => part.Text);
        var spellings = name.AsSpan().ContainsAny('\u0902', '\u094D') ? words.SelectMany(word => NasalSpellingsOf(name[word])) : [];
        return compounds
            .SelectMany(EndingsOf)
            .Concat(parts)
            .Concat(spellings)
            .Take(CountMax)
            .Select(word => word[..Math.Min(word.Length, LengthMax)]);
    }

    private static List<List<WordPart>> CompoundsOf(string name, List<Range> words)
    {
        List<List<WordPart>> compounds = [];
        Index previousEnd = 0;
        foreach (var word in words)
        {
            if (WordParts.Split(name[word]) is not [var first, ..] parts)
                continue;

            var isAfterSpace = name[previousEnd..word.Start].Any(char.IsWhiteSpace);
            if (compounds is [.., var last] && (!isAfterSpace || (last[^1].HasOptionalSpace && first.HasOptionalSpace)))
                last.AddRange(parts);
            else
                compounds.Add(parts);
            previousEnd = word.End;
        }

        return compounds;
    }

    // Omits the last part, which is a word already.
    private static IEnumerable<string> EndingsOf(List<WordPart> compound)
    {
        var joined = compound is [var only] ? only.Text : string.Concat(compound.Select(part => part.Text));
        var start = 0;
        foreach (var part in compound)
        {
            if (start + part.Text.Length < joined.Length)
                yield return joined[start..];
            foreach (var inner in WordParts.InnerStartsOf(part))
                yield return joined[(start + inner)..];
            start += part.Text.Length;
        }
    }

    private static string[] NasalSpellingsOf(string word) =>
        [
            NasalLetter.Replace(word, ""),
            NasalDot.Replace(word, dot => dot.Groups["labial"] is { Success: true } next ? $"\u092E{next}" : "\u0928"),
        ];
}
