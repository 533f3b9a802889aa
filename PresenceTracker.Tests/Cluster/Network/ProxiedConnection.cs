using System.Net.Sockets;

namespace PresenceTracker.Tests.Cluster.Network;

/// <summary>One connection from a node to another, through the proxy.</summary>
internal sealed class ProxiedConnection(Socket client) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Socket _server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private int _isBlackholed;
    private long _bytesCarried;

    public long BytesCarried => Interlocked.Read(ref _bytesCarried);

    private bool IsBlackholed => Volatile.Read(ref _isBlackholed) != 0;

    /// <summary>Reads the connecting node's handshake.</summary>
    /// <returns>Its advertised port and the bytes read, or null if it closed the connection first.</returns>
    public async Task<(int Port, ReadOnlyMemory<byte> Read)?> ReadOriginAsync()
    {
        client.NoDelay = true;
        var buffer = new byte[BufferBytes];
        var length = 0;
        while (true)
        {
            var received = await client.ReceiveAsync(buffer.AsMemory(length));
            if (received == 0)
            {
                return null;
            }

            length += received;
            if (AssociateFrame.OriginPort(buffer.AsSpan(0, length)) is { } port)
            {
                return (port, buffer.AsMemory(0, length));
            }
        }
    }

    /// <summary>Carries bytes both ways until either side ends the connection.</summary>
    public async Task RelayAsync(ReadOnlyMemory<byte> alreadyRead, int toPort)
    {
        if (IsBlackholed)
        {
            await DiscardAsync(client);
            return;
        }

        await _server.ConnectAsync(IPAddress.Loopback, toPort);
        await _server.SendAsync(alreadyRead);
        await Task.WhenAll(PumpAsync(client, _server), PumpAsync(_server, client));
    }

    /// <summary>Silently drops all further data on this connection.</summary>
    public void Blackhole() => Volatile.Write(ref _isBlackholed, 1);

    public void Reset()
    {
        Reset(client);
        Reset(_server);
    }

    public void Dispose()
    {
        client.Dispose();
        _server.Dispose();
    }

    private async Task PumpAsync(Socket from, Socket to)
    {
        var buffer = new byte[BufferBytes];
        try
        {
            for (var read = await from.ReceiveAsync(buffer); read > 0; read = await from.ReceiveAsync(buffer))
            {
                if (!IsBlackholed)
                {
                    Interlocked.Add(ref _bytesCarried, read);
                    await to.SendAsync(buffer.AsMemory(0, read));
                }
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
            // Treat a broken connection like a closed one.
        }

        // A blackholed connection does not forward the close either.
        if (!IsBlackholed)
        {
            Reset(to);
        }
    }

    private static async Task DiscardAsync(Socket from)
    {
        var buffer = new byte[BufferBytes];
        while (await from.ReceiveAsync(buffer) > 0)
        {
            // Discard the data.
        }
    }

    // Without lingering, closing sends a reset.
    private static void Reset(Socket socket) => socket.Close(timeout: 0);
}
