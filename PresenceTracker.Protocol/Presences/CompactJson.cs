using System.Buffers;
using System.Globalization;
using System.Text;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// Removes the whitespace between the tokens of JSON text, and the escapes that JSON does not require. Numbers keep their digits. A JSON
/// writer cannot do this, because the built-in encoders escape more, such as emoji.
/// </summary>
internal static class CompactJson
{
    private const int StackBytesMax = 512;
    private const int EscapeBytes = 6;

    private static readonly SearchValues<byte> WhiteSpaceOrEscape = SearchValues.Create(" \t\r\n\\"u8);
    private static readonly SearchValues<byte> WhiteSpaceOrQuote = SearchValues.Create(" \t\r\n\""u8);

    /// <param name="json">Valid JSON without unpaired surrogates.</param>
    /// <returns>A copy that is never longer.</returns>
    public static byte[] Of(ReadOnlySpan<byte> json)
    {
        if (!json.ContainsAny(WhiteSpaceOrEscape))
            return json.ToArray();

        var rented = json.Length > StackBytesMax ? ArrayPool<byte>.Shared.Rent(json.Length) : null;
        Span<byte> buffer = rented is null ? stackalloc byte[StackBytesMax] : rented;
        var compact = buffer[..Write(json, buffer)].ToArray();
        if (rented is not null)
            ArrayPool<byte>.Shared.Return(rented);
        return compact;
    }

    private static int Write(ReadOnlySpan<byte> json, Span<byte> target)
    {
        var (length, isInString) = (0, false);
        while ((isInString ? json.IndexOfAny((byte)'"', (byte)'\\') : json.IndexOfAny(WhiteSpaceOrQuote)) is >= 0 and var at)
        {
            json[..at].CopyTo(target[length..]);
            length += at;
            var read = 1;
            if (json[at] == '"')
                (target[length++], isInString) = (json[at], !isInString);
            else if (json[at] == '\\')
                length += WriteEscape(json[at..], target[length..], out read);
            json = json[(at + read)..];
        }

        json.CopyTo(target[length..]);
        return length + json.Length;
    }

    /// <returns>The number of bytes written.</returns>
    private static int WriteEscape(ReadOnlySpan<byte> json, Span<byte> target, out int read)
    {
        if (json[1] != 'u')
        {
            read = 2;
            return Copy(json[1] == '/' ? "/"u8 : json[..read], target);
        }

        var first = CharacterOf(json);
        var rune = char.IsHighSurrogate(first) ? new Rune(first, CharacterOf(json[EscapeBytes..])) : new Rune(first);
        read = rune.Utf16SequenceLength * EscapeBytes;
        if ("\"\\\b\f\n\r\t".IndexOf(first, StringComparison.Ordinal) is >= 0 and var index)
            return Copy([(byte)'\\', "\"\\bfnrt"u8[index]], target);

        return first < ' ' ? Copy(json[..read], target) : rune.EncodeToUtf8(target);
    }

    private static char CharacterOf(ReadOnlySpan<byte> escape) =>
        (char)ushort.Parse(escape[2..EscapeBytes], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    private static int Copy(ReadOnlySpan<byte> bytes, Span<byte> target)
    {
        bytes.CopyTo(target);
        return bytes.Length;
    }
}
