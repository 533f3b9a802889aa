using System.Globalization;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>Finds the parts of a word that users type on their own, although no separator marks them.</summary>
internal static class WordParts
{
    // Compound names begin with "abd" or "abu", and any name can have the article "al".
    private static readonly string[] ArabicPrefixes = ["\u0639\u0628\u062F", "\u0627\u0628\u0648", "\u0627\u0644"];

    /// <summary>Splits where the case, the script or letters and digits change, and at apostrophes and zero-width separators.</summary>
    public static List<WordPart> Split(string word)
    {
        List<WordPart> parts = [];
        var (start, position, script, previous) = (0, 0, Script.None, default(Rune));
        foreach (var rune in word.EnumerateRunes())
        {
            var next = position + rune.Utf16SequenceLength;
            if (rune.Value is '\'' or '\u200B' or '\u200C')
            {
                EndPart(nextStart: next);
            }
            else if (ScriptOf(rune) is not Script.None and var current)
            {
                // In DJKhaled, the last of several capitals begins a part.
                if (current != script || (Rune.IsUpper(rune) && (Rune.IsLower(previous) || StartsWithLower(word.AsSpan(next)))))
                    EndPart(nextStart: position);
                (script, previous) = (current, rune);
            }

            position = next;
        }

        EndPart(nextStart: position);
        return parts;

        void EndPart(int nextStart)
        {
            if (script != Script.None)
                parts.Add(new(script == Script.Arabic ? TextFolding.FoldArabic(word[start..position]) : word[start..position], script));
            (start, script) = (nextStart, Script.None);
        }
    }

    /// <summary>Returns the positions after the first at which a name can begin inside a part, such as 小明 in 王小明.</summary>
    public static IEnumerable<int> InnerStartsOf(WordPart part) =>
        part.Script switch
        {
            Script.Han => LetterStartsOf(part.Text).Skip(1),

            // One syllable is too common to identify a user.
            Script.Kana or Script.Hangul => LetterStartsOf(part.Text).Skip(1).SkipLast(1),
            Script.Arabic => EndsOfArabicPrefixes(part.Text),
            _ => [],
        };

    private static bool StartsWithLower(ReadOnlySpan<char> text)
    {
        foreach (var rune in text.EnumerateRunes())
        {
            if (ScriptOf(rune) != Script.None)
                return Rune.IsLower(rune);
        }

        return false;
    }

    private static IEnumerable<int> LetterStartsOf(string text) =>
        Enumerable.Range(0, text.Length).Where(index => Rune.TryGetRuneAt(text, index, out var rune) && ScriptOf(rune) != Script.None);

    private static IEnumerable<int> EndsOfArabicPrefixes(string text)
    {
        const int RestMin = 3;
        var end = 0;
        foreach (var prefix in ArabicPrefixes)
        {
            if (text.AsSpan(end).StartsWith(prefix) && text.Length - end - prefix.Length >= RestMin)
                yield return end += prefix.Length;
        }
    }

    private static Script ScriptOf(Rune rune) =>
        Rune.GetUnicodeCategory(rune) switch
        {
            UnicodeCategory.UppercaseLetter or UnicodeCategory.LowercaseLetter or UnicodeCategory.TitlecaseLetter => Script.Cased,
            UnicodeCategory.DecimalDigitNumber or UnicodeCategory.LetterNumber or UnicodeCategory.OtherNumber => Script.Number,
            UnicodeCategory.OtherLetter => rune.Value switch
            {
                (>= 0x0600 and <= 0x06FF) or (>= 0x0750 and <= 0x077F) or (>= 0xFB50 and <= 0xFEFC) => Script.Arabic,
                >= 0x1160 and <= 0x11FF => Script.None, // The vowel or final consonant of a decomposed Hangul syllable.
                (>= 0x1100 and <= 0x115F) or (>= 0x3131 and <= 0x318E) or (>= 0xAC00 and <= 0xD7A3) => Script.Hangul,
                (>= 0x3041 and <= 0x30FF) or (>= 0xFF66 and <= 0xFF9D) => Script.Kana,
                (>= 0x3400 and <= 0x9FFF) or (>= 0xF900 and <= 0xFAFF) or >= 0x20000 => Script.Han,
                _ => Script.Other,
            },
            _ => Script.None,
        };
}

internal readonly record struct WordPart(string Text, Script Script)
{
    /// <summary>Whether users write the same name both with and without a space next to this part.</summary>
    public bool HasOptionalSpace => Script is Script.Han or Script.Kana or Script.Hangul or Script.Arabic;
}

/// <summary>The kinds of characters that a word is split between.</summary>
internal enum Script
{
    /// <summary>A mark, or another character that continues the previous letter.</summary>
    None,
    Number,

    /// <summary>Latin, Greek, Cyrillic and the other scripts with capitals.</summary>
    Cased,
    Han,
    Kana,
    Hangul,
    Arabic,
    Other,
}
