using System.Buffers;
using System.IO.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Limits the request bodies that the node buffers. At the limit, the oldest uploads are rejected, so clients that stop in the middle of
/// a body cannot keep others out. Backends with the API key are exempt. Thread-safe.
/// </summary>
internal sealed class Uploads(long bytesMax)
{
    // A smaller body is no larger than the buffers that every connection has anyway.
    private const int UncountedBytesMax = 16 * 1024;

    private readonly LinkedList<Upload> _oldestFirst = [];
    private long _bytes;

    public static Refusal TooMany { get; } =
        new(
            PresenceErrorCode.Overloaded,
            "The node reached its memory limit for incoming request bodies and dropped this one, the oldest (option: NodeQueueBytesMax)."
        );

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <returns>Dispose it when the body is no longer buffered.</returns>
    public static Upload Begin(HttpContext context) => new(context);

    private void Resize(LinkedListNode<Upload> node, long bytes)
    {
        lock (_oldestFirst)
        {
            if (node.Value.Evicted.IsCancellationRequested)
                return;

            if (node.List is null)
                _oldestFirst.AddLast(node);
            Interlocked.Add(ref _bytes, bytes - node.Value.Bytes);
            node.Value.Bytes = bytes;

            // A single upload passes, whatever its size.
            while (_bytes > bytesMax && _oldestFirst is { Count: > 1, First: { } oldest })
            {
                Remove(oldest);
                oldest.Value.Evict();
            }
        }
    }

    private void Remove(LinkedListNode<Upload> node)
    {
        lock (_oldestFirst)
        {
            if (node.List is null)
                return;

            _oldestFirst.Remove(node);
            Interlocked.Add(ref _bytes, -node.Value.Bytes);
        }
    }

    /// <summary>The body of one request.</summary>
    internal sealed class Upload(HttpContext context) : IDisposable
    {
        // Not disposed: it has no timer, and its callbacks may still be running.
        private readonly CancellationTokenSource _evicted = new();
        private Uploads? _uploads;
        private LinkedListNode<Upload>? _node;

        /// <summary>Canceled when the body must be given up to make room for newer ones.</summary>
        public CancellationToken Evicted => _evicted.Token;

        public long Bytes { get; set; }

        /// <summary>Reads the rest of the body. It stays counted until this is disposed.</summary>
        /// <returns>Null if it is longer than the limit.</returns>
        /// <exception cref="PresenceRefusedException">The upload was evicted.</exception>
        public async Task<byte[]?> ReadAsync(PipeReader reader, int bytesMax)
        {
            // After a read that a token has canceled, Kestrel cannot discard the rest of the body.
            using var interrupt = Evicted.Register(reader.CancelPendingRead);
            while (true)
            {
                var read = await reader.ReadAsync(context.RequestAborted);
                var (buffer, isTooLong) = (read.Buffer, read.Buffer.Length > bytesMax);
                if (!isTooLong)
                    Hold(buffer.Length);
                if (!isTooLong && !read.IsCompleted && !Evicted.IsCancellationRequested)
                {
                    reader.AdvanceTo(buffer.Start, buffer.End);
                    continue;
                }

                var body = read.IsCompleted && !isTooLong ? buffer.ToArray() : null;
                reader.AdvanceTo(buffer.End);
                return body is null && !isTooLong ? throw TooMany.ToException() : body;
            }
        }

        public void Evict() => _ = _evicted.CancelAsync();

        public void Dispose()
        {
            if (_node is not null)
                _uploads!.Remove(_node);
        }

        private void Hold(long bytes)
        {
            if (bytes <= UncountedBytesMax)
                return;

            if (_uploads is null)
            {
                var services = context.RequestServices;
                _uploads = services.GetRequiredService<SessionRegistry>().Uploads;
                var isBackend = ApiKey.IsInHeader(context.Request, services.GetRequiredService<IOptions<PresenceApiOptions>>().Value);
                _node = isBackend ? null : new(this);
            }

            if (_node is not null)
                _uploads.Resize(_node, bytes);
        }
    }
}
