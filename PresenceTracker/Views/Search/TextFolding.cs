using System.Globalization;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>
/// Removes the differences between texts that users do not type. Every rule replaces one character regardless of its neighbors, so that
/// the beginning of a text still begins it afterwards.
/// </summary>
internal static class TextFolding
{
    private const int KatakanaAfterHiragana = 'ア' - 'あ';

    // Keyboards and autocorrection choose among these. The escapes are the Hebrew geresh, gershayim and maqaf, and then the no-break,
    // figure, thin, narrow and ideographic spaces.
    private static readonly Replacements Punctuation = new(
        "':‘’‛ʹʻʼʽʾʿ`´′＇\u05F3",
        "\":“”„″＂\u05F4",
        "-:‐‑‒–—−－\u05BE",
        " :\u00A0\u2007\u2009\u202F\u3000"
    );

    // For ICU, these are letters of their own instead of accented ones.
    private static readonly Replacements Letters = new("b:ɓƁ d:ɗƊ e:əƏǝƎɛƐ i:ı k:ƙƘ n:ŋŊ o:ɔƆ t:ŧŦ th:þÞ".Split(' '));

    // Arabic, Persian, Urdu and Kurdish keyboards have different forms of these letters, and a hamza is often left out.
    private static readonly Replacements ArabicLetters = new(
        "\u0627:\u0622\u0623\u0625\u0671\u0672\u0673", // Alef: with madda, hamza or wasla.
        "\u0643:\u06A9\u06AA", // Kaf: keheh and swash kaf.
        "\u0647:\u0629\u06BE\u06C0\u06C1\u06C2\u06C3\u06D5", // Heh: teh marbuta, heh doachashmee, heh with yeh, heh goal and ae.
        "\u0648:\u0624", // Waw: with hamza.
        "\u064A:\u0626\u0649\u06CC\u06D2\u06D3\u08C9", // Yeh: with hamza, alef maksura, Farsi yeh and yeh barree.
        "\u0695:\u0692", // The Kurdish reh with a small v below: with it above.
        ":\u0640\u064B\u064C\u064D\u064E\u064F\u0650\u0651\u0652\u0653\u0654\u0655\u0670", // Tatweel, vowel marks, madda and hamza marks.
        "\u0635\u0644\u064A \u0627\u0644\u0644\u0647 \u0639\u0644\u064A\u0647 \u0648\u0633\u0644\u0645:\uFDFA" // A ligature of four words.
    );

    // Names are spelled with long or short vowels, and with or without a virama.
    private static readonly Replacements IndicVowels = new(
        // Devanagari, which also has vowels for English words.
        "\u0905:\u0906\u0972 \u0907:\u0908 \u0909:\u090A \u090F:\u090D\u090E\u0910 \u0913:\u0911\u0912\u0914 :\u094D"
            .Split(' ')
            .Concat("\u093F:\u0940 \u0941:\u0942 \u0947:\u0945\u0946\u0948 \u094B:\u0949\u094A\u094C".Split(' '))
            .Concat("\u0987:\u0988 \u0989:\u098A \u09BF:\u09C0 \u09C1:\u09C2".Split(' ')) // Bengali.
            .Concat("\u0A87:\u0A88 \u0A89:\u0A8A \u0ABF:\u0AC0 \u0AC1:\u0AC2".Split(' ')) // Gujarati.
            .Concat("\u0C07:\u0C08 \u0C09:\u0C0A \u0C3F:\u0C40 \u0C41:\u0C42".Split(' ')) // Telugu.
    );

    // The tables are loaded at first use, because most texts need neither.
    private static Replacements Decompositions => field ??= new(ReadDecompositions());

    // ICU equates these, but they have no decomposition.
    private static Replacements Variants =>
        field ??= new(
            "ae:æ d:đð h:ħ l:ł o:ø oe:œ ss:ß σ:ς г:ґ あ:ぁ い:ぃ う:ぅ え:ぇ お:ぉ か:ゕ け:ゖ つ:っ や:ゃ ゆ:ゅ よ:ょ わ:ゎ"
                .Split(' ')
                .Concat("\u05DB:\u05DA \u05DE:\u05DD \u05E0:\u05DF \u05E4:\u05E3 \u05E6:\u05E5".Split(' ')) // Hebrew final letters.
                .Concat("\u05D5\u05D5:\u05F0 \u05D5\u05D9:\u05F1 \u05D9\u05D9:\u05F2".Split(' ')) // Yiddish ligatures.
                .Append("\u09A4\u09CD:\u09CE") // The Bengali khanda ta, and then the Malayalam chillus.
                .Concat("ണനരലളക".Select((consonant, index) => $"{consonant}\u0D4D:{(char)('\u0D7A' + index)}"))
        );

    /// <summary>Replaces typographic apostrophes, quotes, dashes and spaces with those of ASCII.</summary>
    public static string FoldPunctuation(string text) => Punctuation.ApplyTo(text);

    /// <summary>Replaces Latin letters such as ı with the ones that users without that key type.</summary>
    public static string FoldLetters(string text) => Letters.ApplyTo(text);

    /// <summary>Unifies the spellings of Arabic script, including the presentation forms in text that was copied from a PDF.</summary>
    public static string FoldArabic(string text)
    {
        if (text.AsSpan().ContainsAnyInRange('\uFB50', '\uFEFC'))
            text = string.Concat(
                text.Select(letter => letter is >= '\uFB50' and <= '\uFEFC' ? Decompositions.ApplyTo($"{letter}") : $"{letter}")
            );
        return ArabicLetters.ApplyTo(text);
    }

    /// <summary>Unifies the vowels that Indic names are often spelled with. The result is not in alphabetical order.</summary>
    public static string FoldIndicVowels(string text) => IndicVowels.ApplyTo(text);

    /// <summary>Removes case, accents, width, kana type and invisible characters, as ICU would.</summary>
    public static string FoldWithoutIcu(string text)
    {
        if (Ascii.IsValid(text))
            return text.ToLowerInvariant();

        var folded = new StringBuilder(text.Length);
        foreach (var letter in Decompositions.ApplyTo(text.ToLowerInvariant()))
        {
            if (!IsIgnored(letter))
                folded.Append(letter is >= 'ァ' and <= 'ヶ' ? (char)(letter - KatakanaAfterHiragana) : letter);
        }

        return Hangul.Decompose(Variants.ApplyTo(folded.ToString()));
    }

    // Most marks are accents. In the scripts of South and Southeast Asia they are vowels, except for nasal signs, the nukta and tone marks.
    private static bool IsIgnored(char letter) =>
        char.GetUnicodeCategory(letter) switch
        {
            UnicodeCategory.Format or UnicodeCategory.EnclosingMark => true,
            UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark => letter switch
            {
                < '\u0780' or (>= '\u1AB0' and <= '\u1AFF') or (>= '\u1DC0' and <= '\u309A') or >= '\uFB1E' => true,
                >= '\u0900' and <= '\u0D7F' => letter % 0x80 is <= 0x03 or 0x3C,
                _ => letter is (>= '\u0E47' and <= '\u0E4C') or (>= '\u0EC8' and <= '\u0ECC'),
            },
            _ => false,
        };

    private static string[] ReadDecompositions()
    {
        using var reader = new StreamReader(typeof(TextFolding).Assembly.GetManifestResourceStream("Decompositions.txt")!);
        return
        [
            .. reader
                .ReadToEnd()
                .Split('\n', StringSplitOptions.TrimEntries)
                .Where(line => line is [not '#', ..])
                .SelectMany(line => line.Split(' ')),
        ];
    }
}
