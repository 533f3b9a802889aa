using System.Text.Json;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>Writes JSON with a reused per-thread buffer. A new buffer would allocate ten times the size of a short payload.</summary>
internal static class JsonText
{
    [ThreadStatic]
    private static (SegmentBuffer Buffer, Utf8JsonWriter Writer)? _cached;

    public static byte[] Of(Action<Utf8JsonWriter> write)
    {
        var (buffer, writer) = _cached ?? New();

        // Take the buffer out of the cache, because the callback may call this method recursively.
        _cached = null;
        write(writer);
        writer.Flush();
        var text = buffer.Take();
        writer.Reset();
        _cached = (buffer, writer);
        return text;
    }

    private static (SegmentBuffer Buffer, Utf8JsonWriter Writer) New()
    {
        var buffer = new SegmentBuffer();
        return (buffer, new Utf8JsonWriter(buffer, PhoenixJson.WriterOptions));
    }
}
