using System.Text;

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
