using System.Text;
using System.Text.Unicode;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>Decodes a body as UTF-8, or in the encoding of its byte order mark.</summary>
internal static class BodyText
{
    public const int BufferSize = 4096;

    // With a preamble, so that the reader keeps this strict encoding after a UTF-8 byte order mark.
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    public static StreamReader Open(Stream body) =>
        new(body, StrictUtf8, detectEncodingFromByteOrderMarks: true, BufferSize, leaveOpen: true);

    public static byte[] ToUtf8(byte[] body)
    {
        // Not with a byte order mark, whose other forms are invalid UTF-8 or begin with zero.
        if (body is [] or [> 0 and < 0x80, ..] && Utf8.IsValid(body))
            return body;

        using var text = Open(new MemoryStream(body));
        return Encoding.UTF8.GetBytes(text.ReadToEnd());
    }

    /// <summary>Why a body could not be decompressed or decoded; null for any other exception.</summary>
    public static string? DescribeError(Exception thrown) =>
        thrown switch
        {
            InvalidDataException => "The compressed body is corrupt or truncated.",
            DecoderFallbackException => "The body is not valid UTF-8. A compressed body needs the header 'Content-Encoding: gzip', "
                + "and a server that calls UseRequestDecompression.",
            _ => null,
        };
}
