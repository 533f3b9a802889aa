using System.Net.Sockets;

namespace PresenceTracker.Tests.Support;

/// <summary>A round-robin TCP load balancer on loopback, which skips servers that refuse the connection. Thread-safe.</summary>
internal sealed class Balancer : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, port: 0);
    private readonly ConcurrentDictionary<Socket, bool> _sockets = new();
    private readonly ConcurrentDictionary<Socket, Socket> _clientsByServer = new();
    private readonly ConcurrentDictionary<Socket, bool> _halfOpen = new();
    private readonly CancellationTokenSource _end = new();
    private readonly Uri[] _servers;
    private readonly Task _accepting;
    private int _next;
    private volatile TaskCompletionSource _healed = new();

    /// <param name="servers">The servers' URLs, with IP addresses.</param>
    public Balancer(params IEnumerable<Uri> servers)
    {
        _servers = [.. servers];
        _healed.SetResult();
        _listener.Start();
        Url = new Uri($"http://{_listener.LocalEndpoint}/");
        _accepting = AcceptAsync();
    }

    public Uri Url { get; }

    /// <summary>The delay in each direction.</summary>
    public TimeSpan Latency { get; init; }

    /// <summary>The bandwidth of each connection toward its client; null for no limit.</summary>
    public int? ReplyBytesPerSecond { get; init; }

    /// <summary>The server that gets all new connections, as with sticky sessions; null for round robin.</summary>
    public Uri? Preferred { get; set; }

    /// <summary>Discards what clients send, as a dead link does before either side notices. <see cref="Heal"/> resets it.</summary>
    public bool DropsRequests { get; set; }

    /// <summary>Discards what servers send. <see cref="Heal"/> resets it.</summary>
    public bool DropsReplies { get; set; }

    /// <summary>Breaks all connections, and lets new ones wait until <see cref="Heal"/>.</summary>
    public void Partition()
    {
        _healed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // Keys is a snapshot. A live enumeration would also break the new connection of a client that reconnects immediately.
        foreach (var socket in _sockets.Keys.Concat(_halfOpen.Keys))
        {
            Reset(socket);
        }
    }

    /// <summary>Breaks all connections for their clients only. The servers notice nothing until <see cref="Partition"/>.</summary>
    public void BreakClientSide()
    {
        foreach (var (server, client) in _clientsByServer.ToArray())
        {
            _halfOpen[server] = true;
            Reset(client);
        }
    }

    public void Heal()
    {
        DropsRequests = DropsReplies = false;
        _healed.TrySetResult();
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _accepting;
        _listener.Dispose();
        Partition();
        Heal();
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ProxyAsync(await _listener.AcceptSocketAsync(_end.Token));
            }
        }
        catch (OperationCanceledException)
        {
            // The balancer was disposed.
        }
    }

    private async Task ProxyAsync(Socket client)
    {
        _sockets[client] = true;
        try
        {
            await _healed.Task;
            if (await ConnectAsync() is { } server)
            {
                _sockets[server] = true;
                _clientsByServer[server] = client;
                await Task.WhenAll(PumpAsync(client, server), PumpAsync(server, client));
                _sockets.TryRemove(server, out _);
                _clientsByServer.TryRemove(server, out _);
            }
        }
        finally
        {
            Reset(client);
            _sockets.TryRemove(client, out _);
        }
    }

    /// <returns>Null if no server accepts the connection.</returns>
    private async Task<Socket?> ConnectAsync()
    {
        for (var tried = 0; tried < _servers.Length; tried++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            if (ReplyBytesPerSecond is not null)
                SmallBufferConnection.Shrink(socket, receiveBufferBytes: 8 * 1024, segmentBytes: 1_400);
            try
            {
                var server = Preferred ?? _servers[(uint)Interlocked.Increment(ref _next) % _servers.Length];
                await socket.ConnectAsync(server.IsLoopback ? IPAddress.Loopback : IPAddress.Parse(server.Host), server.Port);
                return socket;
            }
            catch (SocketException)
            {
                socket.Dispose();
            }
        }

        return null;
    }

    private async Task PumpAsync(Socket from, Socket to)
    {
        var buffer = new byte[16 * 1024];
        var delayed = Task.CompletedTask;
        try
        {
            for (var read = await from.ReceiveAsync(buffer); read > 0; read = await from.ReceiveAsync(buffer))
            {
                if (_clientsByServer.ContainsKey(from) ? DropsReplies : DropsRequests)
                    continue;

                if (ReplyBytesPerSecond is { } rate && _clientsByServer.ContainsKey(from))
                    await Task.Delay(TimeSpan.FromSeconds((double)read / rate));
                if (Latency == TimeSpan.Zero)
                    await SendAsync(to, buffer.AsMemory(0, read), after: delayed);
                else
                    delayed = SendAsync(to, buffer[..read], after: Task.WhenAll(delayed, Task.Delay(Latency)));
            }

            await delayed;
            if (!_halfOpen.ContainsKey(to))
                to.Shutdown(SocketShutdown.Send);
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
            if (_halfOpen.ContainsKey(from) || _halfOpen.ContainsKey(to))
                return;

            Reset(from);
            Reset(to);
        }
    }

    private static async Task SendAsync(Socket to, ReadOnlyMemory<byte> bytes, Task after)
    {
        await after;
        while (!bytes.IsEmpty)
            bytes = bytes[await to.SendAsync(bytes)..];
    }

    private static void Reset(Socket socket)
    {
        // Without lingering, closing sends a reset.
        socket.Close(timeout: 0);
    }
}
