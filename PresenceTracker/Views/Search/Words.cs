using System.Globalization;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>
/// The analyzer of names and search texts. It splits both into words, and encodes each so that its beginnings are prefixes of its bytes.
/// </summary>
internal static class Words
{
    /// <summary>The rest of a longer word is not compared.</summary>
    private const int BytesMax = 256;

    /// <summary>Further words of a name are dropped. Only a crafted name has so many bytes.</summary>
    private const int NameBytesMax = 48 * 1024;

    private const char Apostrophe = '\'';

    // The zero-width space and non-joiner. Users type a space or nothing in their place.
    private static readonly char[] InvisibleSeparators = ['\u200B', '\u200C'];

    public static IEqualityComparer<byte[]> ByContent { get; } =
        EqualityComparer<byte[]>.Create(
            (one, other) => one.AsSpan().SequenceEqual(other),
            bytes =>
            {
                var hash = new HashCode();
                hash.AddBytes(bytes);
                return hash.ToHashCode();
            }
        );

    /// <summary>Returns the words by which a name is found, each encoded as a <see cref="Whole"/> word.</summary>
    public static byte[][] OfName(string name, Collation collation)
    {
        name = Prepare(name);
        var ranges = RangesOf(name);
        var words = ranges.ConvertAll(range => name[range]);

        // Unlike derived words, these are limited only by the length of the name: "neil" and "oneil" find O'Neil wherever it stands.
        foreach (var word in words.FindAll(word => word.AsSpan().ContainsAny(InvisibleSeparators)))
            words.AddRange(word.Split(InvisibleSeparators).Skip(1).SelectMany(Split));
        foreach (var parts in words.FindAll(word => word.Contains(Apostrophe)).Select(word => word.Split(Apostrophe)))
            words.AddRange([string.Concat(parts), .. parts.Skip(1)]);

        // A culture can equate letters that folding separates, so its words are indexed in both forms. See EncodeByCulture.
        var folded = words.Concat(DerivedWords.Of(name, ranges)).Select(Fold);
        var encoded = EncodeAsSpelled(collation.Rules is null ? folded : words.Union(folded), collation);
        var bytes = 0;
        return [.. encoded.TakeWhile(word => (bytes += word.Length) <= NameBytesMax).Select(Whole)];
    }

    /// <summary>A word is a run of letters and digits, which can have apostrophes inside, or one symbol such as an emoji.</summary>
    public static List<string> Split(string text)
    {
        text = Prepare(text);
        return RangesOf(text).ConvertAll(range => text[range]);
    }

    /// <summary>Appends a terminator that no word contains, so that a prefix match with the result is an exact match.</summary>
    public static byte[] Whole(byte[] word) => [.. word, 0];

    /// <summary>Omits duplicates, and words that consist of accents or invisible characters.</summary>
    public static byte[][] Encode(IEnumerable<string> words, Collation collation) => EncodeAsSpelled(words.Select(Fold), collation);

    /// <summary>Like <see cref="Encode"/>, but if the collation has a culture, its rules decide which letters are equal.</summary>
    public static byte[][] EncodeByCulture(IEnumerable<string> words, Collation collation) =>
        collation.Rules is null ? Encode(words, collation) : EncodeAsSpelled(words, collation);

    private static string Fold(string word) => TextFolding.FoldIndicVowels(TextFolding.FoldArabic(word));

    private static byte[][] EncodeAsSpelled(IEnumerable<string> words, Collation collation)
    {
        List<byte[]> encoded = [];
        foreach (var word in words)
        {
            var bytes = SortValue.OfText(Hangul.ToKeystrokes(word), collation);
            bytes = bytes.Length > BytesMax ? bytes[..BytesMax] : bytes;

            // The first byte is the type tag.
            if (bytes.Length > 1 && !encoded.Contains(bytes, ByContent))
                encoded.Add(bytes);
        }

        return [.. encoded];
    }

    private static string Prepare(string text) => TextFolding.FoldPunctuation(text[..Math.Min(text.Length, Collation.LengthMax)]);

    private static List<Range> RangesOf(string text)
    {
        List<Range> words = [];
        var (start, position) = (0, 0);
        foreach (var rune in text.EnumerateRunes())
        {
            var next = position + rune.Utf16SequenceLength;
            if (!IsInWord(rune))
            {
                Add(start, position);
                if (Rune.GetUnicodeCategory(rune) == UnicodeCategory.OtherSymbol)
                    Add(position, next);
                start = next;
            }

            position = next;
        }

        Add(start, text.Length);
        return words;

        void Add(int from, int to)
        {
            var run = text.AsSpan(from..to);
            if (run.IndexOfAnyExcept(Apostrophe) is >= 0 and var first)
                words.Add((from + first)..(from + run.LastIndexOfAnyExcept(Apostrophe) + 1));
        }
    }

    private static bool IsInWord(Rune rune) =>
        Rune.IsLetter(rune)
        || Rune.IsNumber(rune)
        || rune.Value == Apostrophe
        || Rune.GetUnicodeCategory(rune)
            is UnicodeCategory.NonSpacingMark
                or UnicodeCategory.SpacingCombiningMark
                or UnicodeCategory.EnclosingMark
                or UnicodeCategory.Format;
}
