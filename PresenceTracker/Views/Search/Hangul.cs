using System.Collections.Frozen;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>
/// Matches Korean text while it is being typed. A keyboard adds each consonant to the previous syllable until a vowel follows, so 이서 is
/// typed as ㅇ, 이, 잇, 이서. Syllables consist of letters (jamo): an initial consonant, a vowel, and an optional final consonant.
/// </summary>
internal static class Hangul
{
    private const char FirstInitial = '\u1100';
    private const char FirstVowel = '\u1161';
    private const char FirstFinal = '\u11A8';

    // The letters of each position in a syllable, in Unicode order, spelled as the keys that type them. Some need two keystrokes.
    private const string Initials = "ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ";
    private static readonly string[] Vowels = "ㅏ ㅐ ㅑ ㅒ ㅓ ㅔ ㅕ ㅖ ㅗ ㅗㅏ ㅗㅐ ㅗㅣ ㅛ ㅜ ㅜㅓ ㅜㅔ ㅜㅣ ㅠ ㅡ ㅡㅣ ㅣ".Split(' ');
    private static readonly string[] Finals =
        "ㄱ ㄲ ㄱㅅ ㄴ ㄴㅈ ㄴㅎ ㄷ ㄹ ㄹㄱ ㄹㅁ ㄹㅂ ㄹㅅ ㄹㅌ ㄹㅍ ㄹㅎ ㅁ ㅂ ㅂㅅ ㅅ ㅆ ㅇ ㅈ ㅊ ㅋ ㅌ ㅍ ㅎ".Split(' ');

    private static readonly FrozenDictionary<char, string> Keystrokes = Vowels
        .Select((keys, index) => KeyValuePair.Create((char)(FirstVowel + index), Decompose(keys)))
        .Concat(Finals.Select((keys, index) => KeyValuePair.Create((char)(FirstFinal + index), Decompose(keys))))
        .ToFrozenDictionary();

    /// <summary>Replaces syllables and standalone letters with Unicode's conjoining jamo (from U+1100), which sort the same way.</summary>
    public static string Decompose(string text)
    {
        if (!text.AsSpan().ContainsAnyInRange('ㄱ', '힣'))
            return text;

        var jamo = new StringBuilder(text.Length * 3);
        foreach (var letter in text)
        {
            if (letter is >= '가' and <= '힣')
            {
                var (open, final) = Math.DivRem(letter - '가', Finals.Length + 1);
                jamo.Append((char)(FirstInitial + (open / Vowels.Length))).Append((char)(FirstVowel + (open % Vowels.Length)));
                if (final > 0)
                    jamo.Append((char)(FirstFinal + final - 1));
            }
            else if (letter is >= 'ㅏ' and <= 'ㅣ')
            {
                jamo.Append((char)(FirstVowel + letter - 'ㅏ'));
            }
            else
            {
                jamo.Append(Initials.IndexOf(letter) is >= 0 and var initial ? (char)(FirstInitial + initial) : letter);
            }
        }

        return jamo.ToString();
    }

    /// <summary>Returns one jamo per keystroke, so that each stage of typing a word is a prefix. This changes the sort order.</summary>
    public static string ToKeystrokes(string text) =>
        Decompose(text) is var jamo && jamo.AsSpan().ContainsAnyInRange(FirstVowel, (char)(FirstFinal + Finals.Length - 1))
            ? string.Concat(jamo.Select(letter => Keystrokes.GetValueOrDefault(letter) ?? $"{letter}"))
            : jamo;

    /// <summary>Returns a text, and what the next keystroke can turn its last letter into. For 달, these include 닭 and 다ㄹ.</summary>
    public static IEnumerable<string> Continuations(string text)
    {
        var end = Decompose(text[^1..]);
        if (!Keystrokes.TryGetValue(end[^1], out var typed))
            return [text];

        var start = text[..^1] + end[..^1];
        var longer = Keystrokes
            .Where(letter => letter.Value.StartsWith(typed, StringComparison.Ordinal))
            .Select(letter => start + letter.Key);
        if (end[^1] < FirstFinal)
            return longer;

        // The last consonant can also begin the next syllable.
        var remaining = Keystrokes.Where(letter => letter.Value == typed[..^1]).Select(letter => letter.Key);
        return longer.Append(start + string.Concat(remaining) + typed[^1]);
    }
}
