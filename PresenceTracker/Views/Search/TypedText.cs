using System.Text.RegularExpressions;

namespace PresenceTracker.Views.Search;

/// <summary>Handles a query that an input method is still composing.</summary>
internal static partial class TypedText
{
    // Romaji input shows consonants as lowercase Latin letters until a vowel follows, so やまだ is typed as や, やm, やま, やまd.
    private const string AfterJapanese = @"(?<=[\u3005\u3041-\u30FF\u4E00-\u9FFF\uFF66-\uFF9F][ \u3000]?)";
    private const string Consonants = "[b-df-hj-np-tv-zｂ-ｄｆ-ｈｊ-ｎｐ-ｔｖ-ｚ]{1,3}";

    // The Cheonjiin keyboard shows dots until a stroke completes the vowel, so 이서 is typed as 잇, 잇ㆍ, 이서.
    private const string AfterKorean = @"(?<=[\u1100-\u1175\u11A8-\u11C2\u3131-\u3163\uAC00-\uD7A3])";
    private const string Dots = @"[\u318D\u119E\u11A2]{1,2}";

    [GeneratedRegex($@"(?:{AfterJapanese}{Consonants}|{AfterKorean}{Dots})\z")]
    private static partial Regex UnfinishedEnd { get; }

    /// <summary>Removes final keystrokes that are not a letter yet. The rest matches every name that the whole text does.</summary>
    public static string TrimUnfinished(string text) => UnfinishedEnd.Replace(text, "");
}
