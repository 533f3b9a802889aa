using System.Buffers;
using System.Globalization;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>Orders text, ignoring case and accents: by Unicode collation if .NET uses ICU, and otherwise by folded code points.</summary>
/// <param name="Rules">The rules of a culture; null for Unicode's default order.</param>
internal readonly record struct Collation(CompareInfo? Rules)
{
    /// <summary>The characters that ICU compares. This bounds the sort key of a name that a client chooses.</summary>
    public const int LengthMax = 256;

    // Together these select ICU's primary strength, at which the sort key of a prefix is a prefix of the sort key.
    private const CompareOptions BaseLettersOnly =
        CompareOptions.IgnoreCase | CompareOptions.IgnoreNonSpace | CompareOptions.IgnoreKanaType | CompareOptions.IgnoreWidth;

    // ICU expands a character into at most 31 weights of 4 bytes. Asking it for the exact length would double the time.
    private const int KeyBytesPerCharMax = 128;

    /// <summary>False with invariant globalization, and with the NLS library of Windows, whose sort keys have another layout.</summary>
    public static bool UsesIcu { get; } =
        CultureInfo.InvariantCulture.CompareInfo.Version is { FullVersion: not 0 } version
        && version.FullVersion == BitConverter.ToInt32(version.SortId.ToByteArray());

    public static string ValidCultures =>
        UsesIcu
            ? "a culture name such as sv or tr-TR"
            : "unset while .NET runs without ICU (install it, and turn InvariantGlobalization off)";

    // The alphabets of these languages have a place for letters such as ı and þ.
    private bool HasOwnLetters => Rules?.Name.Split('-')[0] is "ak" or "az" or "ee" or "ha" or "is" or "ln" or "se" or "tr";

    // These have their own rules for Arabic script, which folding would break. In Arabic, a teh marbuta equals a teh instead of a heh.
    private bool HasOwnArabicLetters => Rules?.Name.Split('-')[0] is "ar" or "ckb" or "fa" or "ks" or "ps" or "sd" or "ug" or "ur";

    /// <param name="culture">Null or empty for Unicode's default order.</param>
    /// <returns>Null if the culture is unknown, or if ICU is not in use.</returns>
    public static Collation? Find(string? culture)
    {
        if (string.IsNullOrEmpty(culture))
            return new Collation(Rules: null);

        try
        {
            return UsesIcu ? new Collation(CultureInfo.GetCultureInfo(culture, predefinedOnly: true).CompareInfo) : null;
        }
        catch (CultureNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Returns the tag, followed by bytes that sort like the text.</summary>
    public byte[] SortKeyOf(byte tag, string text)
    {
        text = TextFolding.FoldPunctuation(text);
        if (TextFolding.FoldLetters(text) is var folded && folded != text && !HasOwnLetters)
            text = folded;
        if (TextFolding.FoldArabic(text) is var unified && unified != text && !HasOwnArabicLetters)
            text = unified;
        if (!UsesIcu)
            return [tag, .. Encoding.UTF8.GetBytes(TextFolding.FoldWithoutIcu(text))];

        var start = text.AsSpan(0, Math.Min(text.Length, LengthMax));
        var buffer = ArrayPool<byte>.Shared.Rent((start.Length + 1) * KeyBytesPerCharMax);
        var length = (Rules ?? CultureInfo.InvariantCulture.CompareInfo).GetSortKey(start, buffer, BaseLettersOnly);
        byte[] key = [tag, .. buffer.AsSpan(0, length).TrimEnd((byte)0)];
        ArrayPool<byte>.Shared.Return(buffer);
        return key;
    }
}
