using System.Net.Sockets;

namespace PresenceTracker.Tests.Cluster.Network;

/// <summary>One connection from a node to another, through the proxy.</summary>
internal sealed class ProxiedConnection(Socket dialler) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private int _isSwallowed;
    private long _bytesCarried;

    public long BytesCarried => Interlocked.Read(ref _bytesCarried);

    private bool IsSwallowed => Volatile.Read(ref _isSwallowed) != 0;

    /// <summary>Reads the connecting node's handshake.</summary>
    /// <returns>Its advertised port and the bytes read, or null if it closed the connection first.</returns>
    public async Task<(int Port, ReadOnlyMemory<byte> Read)?> ReadOriginAsync()
    {
        dialler.NoDelay = true;
        var buffer = new byte[BufferBytes];
        var length = 0;
        while (true)
        {
            var received = await dialler.ReceiveAsync(buffer.AsMemory(length));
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
    public async Task CarryAsync(ReadOnlyMemory<byte> alreadyRead, int toPort)
    {
        if (IsSwallowed)
        {
            await DiscardAsync(dialler);
            return;
        }

        await _listener.ConnectAsync(IPAddress.Loopback, toPort);
        await _listener.SendAsync(alreadyRead);
        await Task.WhenAll(PumpAsync(dialler, _listener), PumpAsync(_listener, dialler));
    }

    /// <summary>Silently drops all further data on this connection.</summary>
    public void Swallow() => Volatile.Write(ref _isSwallowed, 1);

    public void Reset()
    {
        Reset(dialler);
        Reset(_listener);
    }

    public void Dispose()
    {
        dialler.Dispose();
        _listener.Dispose();
    }

    private async Task PumpAsync(Socket from, Socket to)
    {
        var buffer = new byte[BufferBytes];
        try
        {
            for (var read = await from.ReceiveAsync(buffer); read > 0; read = await from.ReceiveAsync(buffer))
            {
                if (!IsSwallowed)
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
        if (!IsSwallowed)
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
