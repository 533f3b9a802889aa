namespace PresenceTracker.SignalR.Sending;

/// <summary>The encodings of one payload. Each is created when the first client needs it, and shared by the others. Thread-safe.</summary>
/// <param name="formatCount">Formats are numbered from 0. A format must always be requested as the same type.</param>
/// <param name="isWeak">Whether an encoding is kept only while a caller references it. It is then encoded again if needed.</param>
internal sealed class EncodingCache(int formatCount, bool isWeak)
{
    private readonly object?[] _encodings = new object?[formatCount];

    /// <param name="encode">Runs under a lock, so concurrent callers wait for its result. An exception is not cached.</param>
    public T GetOrAdd<TSource, T>(int format, TSource source, Func<TSource, T> encode)
        where T : class
    {
        if (Find<T>(format) is { } cached)
            return cached;

        lock (_encodings)
        {
            if (Find<T>(format) is not { } encoding)
            {
                encoding = encode(source);
                Volatile.Write(ref _encodings[format], isWeak ? new WeakReference(encoding) : encoding);
            }

            return encoding;
        }
    }

    private T? Find<T>(int format)
        where T : class
    {
        var entry = Volatile.Read(ref _encodings[format]);
        return (T?)(isWeak ? ((WeakReference?)entry)?.Target : entry);
    }
}
