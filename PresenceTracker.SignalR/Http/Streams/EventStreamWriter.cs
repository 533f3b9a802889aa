using System.Text;

namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>
/// Writes server-sent events, and keep-alive comment lines while idle. A client that reads nothing for 30 s is disconnected. Thread-safe.
/// </summary>
internal sealed class EventStreamWriter(HttpContext context, Outbox outbox, TimeProvider time)
{
    public static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    // The timeout applies to each part of this size, so that a large event does not disconnect a client that keeps reading.
    private const int WriteBytesMax = 16 * 1024;

    // Keeps a comment out of the middle of an event.
    private readonly SemaphoreSlim _writeLock = new(1, 1);
    private long _writtenAt = time.GetTimestamp();

    public TimeProvider Time => time;

    /// <summary>Whether a write has failed in the middle of an event, so that nothing can follow.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Waits for a task to finish in any way. Writes a comment whenever the stream is idle, or proxies would close it.</summary>
    public async Task KeepAliveUntilAsync(Task task, CancellationToken cancellationToken)
    {
        do
        {
            var left = KeepAliveInterval - time.GetElapsedTime(Volatile.Read(ref _writtenAt));
            if (left > TimeSpan.Zero)
                await task.WaitAsync(left, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            else
                await WriteAsync(EventFrames.KeepAlive, cancellationToken).ConfigureAwait(false);
        } while (!task.IsCompleted);
    }

    /// <summary>Calls <paramref name="write"/> for each item, and keeps the stream alive in between.</summary>
    /// <param name="end">Canceled when this method ends.</param>
    public async Task WriteAllAsync<T>(IAsyncEnumerable<T> items, Func<T, Task> write, CancellationTokenSource end)
    {
        var all = items.GetAsyncEnumerator(end.Token);
        await using var allLifetime = all.ConfigureAwait(false);
        var next = all.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                await KeepAliveUntilAsync(next, end.Token).ConfigureAwait(false);
                if (!await next.ConfigureAwait(false))
                    return;

                await write(all.Current).ConfigureAwait(false);
                next = all.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // An enumerator must not be disposed while it is still waiting.
            await end.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <exception cref="TimeoutException">The client does not read.</exception>
    public Task WriteAsync(ReadOnlyMemory<byte> frame, CancellationToken cancellationToken) =>
        WriteAsync(head: "", [frame], cancellationToken);

    /// <summary>Writes the pieces of one event.</summary>
    /// <param name="head">Sent in the same write as the first piece.</param>
    /// <exception cref="TimeoutException">The client does not read.</exception>
    public async Task WriteAsync(string head, IEnumerable<ReadOnlyMemory<byte>> chunks, CancellationToken cancellationToken)
    {
        await _writeLock.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (head.Length > 0)
                Encoding.UTF8.GetBytes(head, context.Response.BodyWriter);
            foreach (var chunk in chunks)
            {
                for (var rest = chunk; !rest.IsEmpty; )
                {
                    var write = context.Response.BodyWriter.WriteAsync(EventFrames.EscapeLineBreaks(TakePart(ref rest)), cancellationToken);
                    if (write.IsCompletedSuccessfully)
                        ResponseBody.ThrowIfDisconnected(write.Result);
                    else
                        await outbox
                            .WatchForStallAsync(new ValueTask(write.AsTask().WaitAsync(WriteTimeout, time, cancellationToken)))
                            .ConfigureAwait(false);
                }
            }

            Volatile.Write(ref _writtenAt, time.GetTimestamp());
        }
        catch
        {
            // Unsent data would keep the connection open, and delay a shutdown.
            HasFailed = true;
            context.Abort();
            throw;
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>Takes the bytes for one write, and the remaining bytes of its last character.</summary>
    private static ReadOnlyMemory<byte> TakePart(ref ReadOnlyMemory<byte> rest)
    {
        var length = Math.Min(rest.Length, WriteBytesMax);
        while (length < rest.Length && rest.Span[length] is >= 0x80 and < 0xC0) // A continuation byte of UTF-8.
            length++;
        var part = rest[..length];
        rest = rest[length..];
        return part;
    }
}
