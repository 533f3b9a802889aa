using System.Text;

namespace PresenceTracker.Errors;

/// <summary>Truncates a caller's text for use in an error message.</summary>
internal static class Excerpt
{
    private const int CharactersMax = 100;

    public static string Of(string text)
    {
        if (text.Length <= CharactersMax)
        {
            return text;
        }

        // Do not split a surrogate pair.
        var length = char.IsHighSurrogate(text[CharactersMax - 1]) ? CharactersMax - 1 : CharactersMax;
        return string.Concat(text.AsSpan(0, length), "…");
    }

    /// <summary>Describes a value that has no JSON.</summary>
    public static string OfType<T>(T value) => Of($"a value of {value?.GetType() ?? typeof(T)}");

    // Decodes only as much as is needed. A character takes at most four bytes of UTF-8.
    public static string Of(ReadOnlySpan<byte> utf8) => Of(Encoding.UTF8.GetString(utf8[..Math.Min(utf8.Length, 4 * (CharactersMax + 1))]));
}
