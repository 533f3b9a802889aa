using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace PresenceTracker.SignalR.Http;

/// <summary>Decodes percent-encoded text strictly: a malformed escape or invalid UTF-8 is rejected.</summary>
internal static class PercentEncoding
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static bool TryDecode(ReadOnlySpan<char> encoded, [NotNullWhen(true)] out string? text)
    {
        text = null;
        var bytes = ArrayPool<byte>.Shared.Rent(Encoding.UTF8.GetMaxByteCount(encoded.Length));
        try
        {
            // Decodes in place, because an escape is longer than its byte.
            var length = 0;
            for (var rest = bytes.AsSpan(0, StrictUtf8.GetBytes(encoded, bytes)); !rest.IsEmpty; length++)
            {
                var (value, isEscape) = (rest[0], rest[0] == '%');
                if (isEscape && (rest.Length < 3 || !byte.TryParse(rest[1..3], NumberStyles.AllowHexSpecifier, provider: null, out value)))
                    return false;

                bytes[length] = value;
                rest = rest[(isEscape ? 3 : 1)..];
            }

            text = StrictUtf8.GetString(bytes, 0, length);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }
}
