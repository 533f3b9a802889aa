using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A TCP proxy in front of a node's port. It counts the bytes in both directions, excluding TCP/IP headers.</summary>
internal sealed class CountingProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;
    private long _bytes;

    public CountingProxy()
    {
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>The proxy's port, which the node advertises.</summary>
    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>The port on which the node listens.</summary>
    public int NodePort { get; } = Ports.Free();

    public long Bytes => Interlocked.Read(ref _bytes);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Dispose();
        await _accepting;
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stop.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using var node = new TcpClient();
        using (client)
        {
            client.NoDelay = node.NoDelay = true;
            try
            {
                await node.ConnectAsync(IPAddress.Loopback, NodePort, _stop.Token);
                await Task.WhenAny(CopyAsync(client.GetStream(), node.GetStream()), CopyAsync(node.GetStream(), client.GetStream()));
            }
            catch (Exception ended) when (ended is SocketException or OperationCanceledException)
            {
                // The node or the benchmark has stopped.
            }
        }
    }

    private async Task CopyAsync(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[65_536];
        try
        {
            int length;
            while ((length = await from.ReadAsync(buffer, _stop.Token)) > 0)
            {
                Interlocked.Add(ref _bytes, length);
                await to.WriteAsync(buffer.AsMemory(0, length), _stop.Token);
            }
        }
        catch (Exception ended) when (ended is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection has closed.
        }
    }
}
