using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;

namespace PresenceTracker.SignalR.Http;

/// <summary>Reads a body as UTF-8. Decompresses gzip, skips a byte order mark, and converts UTF-16 and UTF-32.</summary>
internal static class BodyText
{
    private const int BufferBytes = 64 * 1024;

    // The length of the longest byte order mark (BOM).
    private const int BomBytesMax = 4;

    // The maximum compression ratio of DEFLATE (RFC 1951).
    private const int CompressionRatioMax = 1032;

    /// <param name="limit">Applies to a compressed body, before and after decompression. Otherwise the caller enforces it.</param>
    /// <exception cref="BadHttpRequestException">The body uses an unsupported compression format.</exception>
    /// <exception cref="LimitExceededException">The body is compressed and exceeds the limit.</exception>
    public static async Task<PipeReader> OpenAsync(HttpContext context, BodyLimit limit)
    {
        var reader = context.Request.BodyReader;
        var start = await PeekAsync(reader, context.RequestAborted).ConfigureAwait(false);
        if (start is [0x1F, 0x8B, ..])
        {
            var compressed = await RequestBody.ReadAsync(reader, context, limit).ConfigureAwait(false);
            await CheckDecompressedSizeAsync(compressed, limit, context.RequestAborted).ConfigureAwait(false);
            reader = ReaderOf(Decompress(compressed), context);
            start = await PeekAsync(reader, context.RequestAborted).ConfigureAwait(false);
        }
        else if (
            context.Request.Headers.ContentEncoding.ToString().ToUpperInvariant() is "BR" or "DEFLATE" or "ZSTD" or "COMPRESS"
            && !IsText(start)
        )
        {
            throw new BadHttpRequestException(
                $"Unsupported Content-Encoding '{context.Request.Headers.ContentEncoding}'. Use gzip or no compression.",
                StatusCodes.Status415UnsupportedMediaType
            );
        }

        var encoding = WideEncodingOf(start);
        var bom = (encoding ?? Encoding.UTF8).GetPreamble();
        if (start.AsSpan().StartsWith(bom))
        {
            var read = await reader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            reader.AdvanceTo(read.Buffer.GetPosition(bom.Length));
        }

        return encoding is null
            ? reader
            : ReaderOf(Encoding.CreateTranscodingStream(reader.AsStream(leaveOpen: true), encoding, Encoding.UTF8), context);
    }

    /// <summary>Why a body could not be decompressed or converted; null for any other exception.</summary>
    public static string? DescribeError(Exception thrown) =>
        thrown switch
        {
            InvalidDataException => "The gzip body is corrupt or truncated.",
            DecoderFallbackException => "The body starts as UTF-16 or UTF-32, but is not valid in that encoding.",
            _ => null,
        };

    // A proxy may decompress the body without removing Content-Encoding, so check whether the body looks like JSON.
    private static bool IsText(byte[] start) => start is [] or [0xEF or 0xFE or 0xFF or 0, ..] || "{[\" \t\r\n"u8.Contains(start[0]);

    private static GZipStream Decompress(byte[] compressed) => new(new MemoryStream(compressed), CompressionMode.Decompress);

    /// <summary>Checks the uncompressed size in the gzip trailer (RFC 1952), without decompressing.</summary>
    private static bool DeclaredSizeExceeds(byte[] compressed, int bytesMax) =>
        compressed.Length > sizeof(uint)
        && BinaryPrimitives.ReadUInt32LittleEndian(compressed.AsSpan(compressed.Length - sizeof(uint))) is var length
        && length > bytesMax
        && length <= (long)compressed.Length * CompressionRatioMax;

    // Rejects a gzip bomb before it is parsed. This takes milliseconds; parsing takes 100 times as long.
    private static async Task CheckDecompressedSizeAsync(byte[] compressed, BodyLimit limit, CancellationToken cancellationToken)
    {
        var (size, bytesMax) = (compressed.Length, limit.BytesMax);
        if (DeclaredSizeExceeds(compressed, bytesMax))
            throw limit.Exceeded($"{size} bytes of gzip that are truncated or declare more than {bytesMax} bytes of content");

        using var decompressed = Decompress(compressed);
        var buffer = new byte[BufferBytes];
        var total = 0L;
        while (await decompressed.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and var read)
        {
            total += read;
            if (total > bytesMax)
                throw limit.Exceeded($"{size} bytes that decompress to more than {bytesMax}");
        }
    }

    // Only the wrapping stream is disposed. The request's own reader stays open, because the server still uses it.
    private static PipeReader ReaderOf(Stream stream, HttpContext context)
    {
        context.Response.RegisterForDispose(stream);
        return PipeReader.Create(stream);
    }

    /// <summary>Returns the first bytes without consuming them.</summary>
    private static async Task<byte[]> PeekAsync(PipeReader reader, CancellationToken cancellationToken)
    {
        var read = await reader.ReadAtLeastAsync(BomBytesMax, cancellationToken).ConfigureAwait(false);
        var start = read.Buffer.Slice(0, Math.Min(BomBytesMax, read.Buffer.Length)).ToArray();
        reader.AdvanceTo(read.Buffer.Start);
        return start;
    }

    // UTF-32 comes before UTF-16, whose little-endian BOM is a prefix of its own. Without a BOM, the pattern of zero bytes identifies the
    // encoding, because JSON starts with an ASCII character. Null means UTF-8.
    private static Encoding? WideEncodingOf(byte[] start) =>
        start switch
        {
            [0xFF, 0xFE, 0, 0] or [> 0, 0, 0, 0] => Utf32(bigEndian: false),
            [0, 0, 0xFE, 0xFF] or [0, 0, 0, > 0] => Utf32(bigEndian: true),
            [0xFF, 0xFE, ..] or [> 0, 0, ..] => Utf16(bigEndian: false),
            [0xFE, 0xFF, ..] or [0, > 0, ..] => Utf16(bigEndian: true),
            _ => null,
        };

    private static UTF32Encoding Utf32(bool bigEndian) => new(bigEndian, byteOrderMark: true, throwOnInvalidCharacters: true);

    private static UnicodeEncoding Utf16(bool bigEndian) => new(bigEndian, byteOrderMark: true, throwOnInvalidBytes: true);
}
