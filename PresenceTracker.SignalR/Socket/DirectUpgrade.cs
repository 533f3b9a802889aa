using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using TcpSocket = System.Net.Sockets.Socket;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Lets a WebSocket write directly to its TCP connection. Kestrel would copy each message into a pipe and send it from another thread,
/// which takes a fifth of the CPU time of a fan-out. See decision 20 in docs/internals/decisions.md.
/// </summary>
/// <param name="connection">
/// Null if TLS or connection middleware wraps the connection. Writes then go through Kestrel and are only counted.
/// </param>
internal sealed class DirectUpgrade(IHttpUpgradeFeature upgrade, TcpSocket? connection) : IHttpUpgradeFeature
{
    private DirectStream? _stream;

    /// <summary>How many writes have begun; null if there is no open stream. SignalR makes one for each few KiB of a message.</summary>
    public long? Writes => _stream?.Writes;

    public bool IsUpgradableRequest => upgrade.IsUpgradableRequest;

    /// <summary>Applies to the WebSockets of these endpoints.</summary>
    public static TBuilder EnableFor<TBuilder>(TBuilder endpoints)
        where TBuilder : IEndpointConventionBuilder
    {
        endpoints.Add(endpoint => endpoint.RequestDelegate = Wrap(endpoint.RequestDelegate!));
        return endpoints;
    }

    /// <param name="next">Must include the WebSocket middleware.</param>
    public static RequestDelegate Wrap(RequestDelegate next) =>
        context =>
        {
            ReplaceUpgradeFeature(context);
            return next(context);
        };

    public async Task<Stream> UpgradeAsync() => _stream = new DirectStream(await upgrade.UpgradeAsync().ConfigureAwait(false), connection);

    private static void ReplaceUpgradeFeature(HttpContext context)
    {
        var features = context.Features;
        if (
            features.Get<IHttpUpgradeFeature>() is not { IsUpgradableRequest: true } upgrade
            || upgrade.GetType().Assembly != typeof(KestrelServer).Assembly
        )
            return;

        var isPlain = features.Get<IConnectionTransportFeature>()?.Transport.GetType().Assembly == typeof(SocketTransportOptions).Assembly;
        features.Set<IHttpUpgradeFeature>(new DirectUpgrade(upgrade, isPlain ? features.Get<IConnectionSocketFeature>()?.Socket : null));
    }

    /// <param name="kestrelStream">Kestrel's stream, which serves all reads.</param>
    private sealed class DirectStream(Stream kestrelStream, TcpSocket? connection) : Stream
    {
        private volatile bool _hasReceived;
        private volatile bool _isDisposed;
        private volatile int _writes;
        private bool? _isDirect;

        public long? Writes => _isDisposed ? null : _writes;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _hasReceived ? kestrelStream.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            // Until the client has sent something, the upgrade response may still be in Kestrel's pipe. A first write at that time must
            // follow it through the pipe, and so must all later writes, to stay in order.
            _isDirect ??= _hasReceived && connection is not null;
            _writes++;
            return _isDirect.Value ? WriteDirectlyAsync(buffer, cancellationToken) : kestrelStream.WriteAsync(buffer, cancellationToken);
        }

        public override Task FlushAsync(CancellationToken cancellationToken) =>
            _isDirect == false ? kestrelStream.FlushAsync(cancellationToken) : Task.CompletedTask;

        public override void Flush() => throw new NotSupportedException();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            _isDisposed = true;
            kestrelStream.Dispose();
            base.Dispose(disposing);
        }

        private async ValueTask WriteDirectlyAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
        {
            try
            {
                // Each SendAsync makes the next garbage collection scan the objects around the socket, so use it only for what must wait.
                // It also reports the errors. Kestrel's reads are asynchronous, and do not depend on Blocking.
                cancellationToken.ThrowIfCancellationRequested();
                if (connection!.Blocking)
                    connection.Blocking = false;
                var sent = connection.Send(buffer.Span, SocketFlags.None, out _);
                if (sent < buffer.Length)
                    await connection.SendAsync(buffer[sent..], cancellationToken).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                // As in Kestrel, only the reader reports a broken connection. SignalR can mistake a failed write for a send timeout, after
                // which it rejects a stateful reconnect.
                connection!.Dispose();
            }
        }

        private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            var count = await kestrelStream.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            _hasReceived |= count > 0;
            return count;
        }
    }
}
