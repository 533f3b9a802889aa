using System.Text;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Bulk;

/// <summary>
/// The text of a bulk body, as the UTF-8 stream that the JSON parser needs. It adds what the parser lacks: size limits, and the line on
/// which each item starts.
/// </summary>
internal sealed class BulkText(TextReader text) : Stream
{
    /// <summary>The parser buffers a whole item. This is far more than any valid presence needs.</summary>
    public const int ItemBytesMax = 1024 * 1024;

    /// <summary>The limit for the decompressed body, enough for several hundred thousand presences.</summary>
    public static readonly BodyLimit Limit = new("body", 64 * 1024 * 1024, "none");

    private readonly char[] _chars = new char[BodyText.BufferSize];
    private readonly byte[] _bytes = new byte[Encoding.UTF8.GetMaxByteCount(BodyText.BufferSize)];
    private readonly Encoder _encoder = Encoding.UTF8.GetEncoder();

    // The parser does not report what it skips between items, so positions count only the bytes that are not separators.
    private readonly Queue<int> _lineBreakPositions = new();
    private int _readPosition;
    private int _nextItemPosition;
    private int _line = 1;

    private Memory<byte> _unread;
    private int _totalBytes;
    private int _bytesSinceItem;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Call it once, before reading.</summary>
    public async ValueTask<bool> StartsWithArrayAsync(CancellationToken cancellationToken)
    {
        while (_readPosition == 0 && await FillAsync(cancellationToken).ConfigureAwait(false)) { }

        var isArray = _unread.Span.TrimStart(" \t\r\n"u8) is [(byte)'[', ..];
        _nextItemPosition = isArray ? 1 : 0;
        return isArray;
    }

    /// <summary>Call it with each item that the parser returns.</summary>
    /// <returns>The one-based line on which the item starts.</returns>
    public int Consume(ReadOnlySpan<byte> item)
    {
        for (; _lineBreakPositions.TryPeek(out var position) && position <= _nextItemPosition; _line++)
            _lineBreakPositions.Dequeue();
        foreach (var octet in item)
            _nextItemPosition += IsSeparator(octet) ? 0 : 1;
        _bytesSinceItem = 0;
        return _line;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_unread.IsEmpty && await FillAsync(cancellationToken).ConfigureAwait(false)) { }

        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() { }

    private static bool IsSeparator(byte octet) => octet is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n' or (byte)',';

    /// <returns>False at the end of the text.</returns>
    private async ValueTask<bool> FillAsync(CancellationToken cancellationToken)
    {
        var count = await text.ReadAsync(_chars, cancellationToken).ConfigureAwait(false);
        _unread = _bytes.AsMemory(0, _encoder.GetBytes(_chars.AsSpan(0, count), _bytes, flush: false));
        _totalBytes += _unread.Length;
        _bytesSinceItem += _unread.Length;
        if (_totalBytes > Limit.BytesMax)
            throw Limit.Exceeded();
        if (_bytesSinceItem > ItemBytesMax)
            throw new BodyLimit("presence", ItemBytesMax, "none").Exceeded();

        foreach (var octet in _unread.Span)
        {
            if (octet == '\n')
                _lineBreakPositions.Enqueue(_readPosition);
            _readPosition += IsSeparator(octet) ? 0 : 1;
        }

        return count > 0;
    }
}
