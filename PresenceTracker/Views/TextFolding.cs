using System.Collections.Frozen;
using System.Text;

namespace PresenceTracker.Views;

/// <summary>Removes case and accents from text, for sorting without ICU. Unicode normalization is not available then either.</summary>
internal static class TextFolding
{
    // Each group has the replacement, a colon, and the letters that it replaces.
    private const string Groups =
        "a:àáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ ae:æ b:ḃḅḇ c:çćĉċčḉ d:ďḋḍḏḑḓđð e:èéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ f:ḟ g:ĝğġģǧǵḡ "
        + "h:ĥȟḣḥḧḩḫẖħ i:ìíîïĩīĭįǐȉȋḭḯỉịıİ j:ĵǰ k:ķǩḱḳḵ l:ĺļľḷḹḻḽł m:ḿṁṃ n:ñńņňǹṅṇṉṋ o:òóôõöōŏőơǒǫǭȍȏȫȭȯȱṍṏṑṓọỏốồổỗộớờởỡợø "
        + "oe:œ p:ṕṗ r:ŕŗřȑȓṙṛṝṟ s:śŝşšșṡṣṥṧṩ ss:ß t:ţťțṫṭṯṱẗ th:þ u:ùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự v:ṽṿ w:ŵẁẃẅẇẉẘ x:ẋẍ "
        + "y:ýÿŷȳẏẙỳỵỷỹ z:źżžẑẓẕ α:ά ε:έ η:ή ι:ΐίϊ ο:ό σ:ς υ:ΰϋύ ω:ώ е:ё";

    private static readonly FrozenDictionary<char, string> Replacements = Groups
        .Split(' ')
        .Select(group => group.Split(':'))
        .SelectMany(parts => parts[1].Select(letter => KeyValuePair.Create(letter, parts[0])))
        .ToFrozenDictionary();

    public static string Fold(string text)
    {
        var lower = text.ToLowerInvariant();
        if (Ascii.IsValid(lower))
            return lower;

        var folded = new StringBuilder(lower.Length);
        foreach (var letter in lower)
        {
            if (Replacements.TryGetValue(letter, out var replacement))
                folded.Append(replacement);
            else if (!IsCombiningAccent(letter))
                folded.Append(letter);
        }

        return folded.ToString();
    }

    private static bool IsCombiningAccent(char letter) => letter is >= '\u0300' and <= '\u036f';
}
