using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace PresenceTracker.SignalR.Http;

/// <summary>One JSON value of a body. Its bytes are valid until the next one is read.</summary>
/// <param name="Line">The one-based line on which the value starts.</param>
/// <param name="Error">Why the value is invalid, or null. An invalid value has no bytes, and the rest of its line is skipped.</param>
internal readonly record struct JsonItem(int Line, ReadOnlyMemory<byte> Utf8, string? Error);

/// <summary>
/// Splits a streamed body into JSON values, buffering one at a time. Accepts NDJSON, a JSON array, or consecutive multi-line objects.
/// </summary>
internal sealed class JsonItems
{
    /// <summary>Enough for a topic, a key and a meta of maximum size, even if every character of the topic and key is escaped.</summary>
    public const int ItemBytesMax = 16 * 1024;

    private const string BodyLimitName = "body";
    private const string ItemLimit = "presence";
    private const int ErrorCharactersMax = 300;

    /// <summary>The limit for the decompressed body, enough for several hundred thousand presences.</summary>
    public static readonly BodyLimit Limit = new(BodyLimitName, 64 * 1024 * 1024, "none");

    // Depth is effectively unlimited, because this reader only finds where each value ends.
    private static readonly JsonReaderState InitialState = new(
        new JsonReaderOptions { MaxDepth = ItemBytesMax, AllowTrailingCommas = true }
    );

    private int _line = 1;
    private bool _isInArray;
    private bool _hasItems;
    private bool _isSkippingLine;

    /// <exception cref="LimitExceededException">
    /// The body or a multi-line item is too long. Earlier items have already been returned.
    /// </exception>
    /// <exception cref="BadHttpRequestException">
    /// The start of the next item cannot be determined. Earlier items have already been returned.
    /// </exception>
    public static async IAsyncEnumerable<JsonItem> ReadAsync(
        PipeReader reader,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var items = new JsonItems();
        var bodyBytes = 0L;
        while (true)
        {
            var read = await reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            var rest = read.Buffer;
            try
            {
                if (bodyBytes + rest.Length > Limit.BytesMax)
                {
                    throw Limit.Exceeded();
                }

                while (items.ReadNext(ref rest, read.IsCompleted) is { } item)
                {
                    yield return item;
                }

                if (read.IsCompleted)
                {
                    yield break;
                }
            }
            finally
            {
                // Advance even if the caller stops early, because the server reuses the reader. The next read returns the unconsumed bytes.
                bodyBytes += read.Buffer.Length - rest.Length;
                reader.AdvanceTo(rest.Start, rest.End);
            }
        }
    }

    /// <summary>Whether the exception comes from reading the body, as opposed to tracking its items.</summary>
    public static bool IsBodyError(Exception error) =>
        error is BadHttpRequestException or LimitExceededException { Limit: BodyLimitName or ItemLimit }
        || BodyText.DescribeError(error) is not null;

    /// <summary>Returns the parser's message, or only the position if the message quotes a long part of the body.</summary>
    public static string DescribeError(JsonException malformed) =>
        malformed.Message.Length <= ErrorCharactersMax
            ? $"not valid JSON: {malformed.Message}"
            : $"not valid JSON at byte {malformed.BytePositionInLine}";

    /// <returns>Null if more data is needed, or the body has ended.</returns>
    private JsonItem? ReadNext(ref ReadOnlySequence<byte> rest, bool isFinalBlock)
    {
        SkipSeparators(ref rest);
        if (rest.IsEmpty)
        {
            if (isFinalBlock && _isInArray)
                throw new BadHttpRequestException("The body has an unclosed JSON array: it was cut off.");
            return null;
        }

        // Limit the parser's input, because its exception for an invalid literal quotes all the text that follows.
        var isLong = rest.Length > ItemBytesMax;
        var start = isLong ? rest.Slice(0, ItemBytesMax) : rest;
        try
        {
            var json = new Utf8JsonReader(start, isFinalBlock && !isLong, InitialState);
            if (json.Read() && json.TrySkip())
                return Consume(ref rest, rest.Slice(0, json.BytesConsumed));
            return isLong ? TooLong(start) : null;
        }
        catch (JsonException malformed)
        {
            // A malformed line can be skipped. For a truncated line, the parser only fails at the next object or at the end of the body, so
            // an error on a later line does not prove that the item spans several lines.
            return !_isInArray && (malformed.LineNumber is null or 0 || IsSingleLineItem(rest))
                ? SkipLine(DescribeError(malformed))
                : throw new BadHttpRequestException($"The item that starts on line {_line} is {DescribeError(malformed)}");
        }
    }

    private JsonItem Consume(ref ReadOnlySequence<byte> rest, ReadOnlySequence<byte> value)
    {
        var item = new JsonItem(_line, value.IsSingleSegment ? value.First : value.ToArray(), Error: null);
        _line += item.Utf8.Span.Count((byte)'\n');
        _hasItems = true;
        rest = rest.Slice(value.End);
        return item;
    }

    private JsonItem TooLong(ReadOnlySequence<byte> start) =>
        !_isInArray && start.PositionOf((byte)'\n') is null
            ? SkipLine($"the line is longer than {ItemBytesMax} bytes")
            : throw new LimitExceededException(
                ItemLimit,
                $"more than {ItemBytesMax} bytes, starting on line {_line}",
                $"at most {ItemBytesMax} bytes",
                "none"
            )
            {
                Code = PresenceErrorCode.LimitExceeded,
            };

    private JsonItem SkipLine(string error)
    {
        _isSkippingLine = true;
        _hasItems = true;
        return new JsonItem(_line, default, error);
    }

    /// <summary>
    /// Skips whitespace, commas, array brackets and the record separators of JSON text sequences. Commas are allowed outside an array,
    /// because users paste elements without the brackets. An array can only start before the first item.
    /// </summary>
    private void SkipSeparators(ref ReadOnlySequence<byte> rest)
    {
        var reader = new SequenceReader<byte>(rest);
        if (_isSkippingLine)
        {
            _isSkippingLine = !reader.TryAdvanceTo((byte)'\n', advancePastDelimiter: false);
            if (_isSkippingLine)
                reader.AdvanceToEnd();
        }

        while (reader.AdvancePastAny(" \t\r,\u001e"u8) >= 0 && reader.TryPeek(out var next))
        {
            if (next == '\n')
            {
                _line++;
            }
            else if (next == '[' && !_isInArray && !_hasItems)
            {
                _isInArray = true;
            }
            else if (next == ']' && _isInArray)
            {
                (_isInArray, _hasItems) = (false, true);
            }
            else
            {
                break;
            }

            reader.Advance(1);
        }

        rest = reader.UnreadSequence;
    }

    /// <summary>Whether the current line is followed by another object, or by no more data.</summary>
    private static bool IsSingleLineItem(ReadOnlySequence<byte> rest)
    {
        var reader = new SequenceReader<byte>(rest);
        reader.TryAdvanceTo((byte)'\n');
        reader.AdvancePastAny(" \t\r\n"u8);
        return !reader.TryPeek(out var next) || next == '{';
    }
}
