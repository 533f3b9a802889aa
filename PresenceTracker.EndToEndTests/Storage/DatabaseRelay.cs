using System.Net.Sockets;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>A TCP relay on loopback, which stands for a database's name and for the firewall on the way to it.</summary>
internal sealed class DatabaseRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, port: 0);
    private readonly CancellationTokenSource _end = new();
    private volatile int _target;
    private int _drops;

    public DatabaseRelay(PostgresServer server)
    {
        _target = server.Port;
        _listener.Start();
        _ = UntilClosedAsync(AcceptAsync(_end.Token));
    }

    public string Relay(string url) =>
        new UriBuilder(url) { Port = ((IPEndPoint)_listener.LocalEndpoint).Port }
            .Uri
            .AbsoluteUri;

    /// <summary>Sends new connections to another server. The open ones stay where they are.</summary>
    public void MoveTo(PostgresServer server) => _target = server.Port;

    /// <summary>Discards all further data of the open connections, without closing them.</summary>
    public void DropSilently() => Interlocked.Increment(ref _drops);

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
        _end.Dispose();
    }

    private static async Task UntilClosedAsync(Task task) => await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task AcceptAsync(CancellationToken end)
    {
        while (true)
            _ = UntilClosedAsync(RelayAsync(await _listener.AcceptTcpClientAsync(end), Volatile.Read(ref _drops), end));
    }

    private async Task RelayAsync(TcpClient accepted, int drops, CancellationToken end)
    {
        using var client = accepted;
        using var server = new TcpClient();
        await server.ConnectAsync(IPAddress.Loopback, _target, end);
        var (near, far) = (client.GetStream(), server.GetStream());
        await Task.WhenAny(UntilClosedAsync(CopyAsync(near, far)), UntilClosedAsync(CopyAsync(far, near)));

        async Task CopyAsync(Stream from, Stream to)
        {
            var buffer = new byte[16_384];
            while (await from.ReadAsync(buffer, end) is > 0 and var count)
            {
                if (drops == Volatile.Read(ref _drops))
                    await to.WriteAsync(buffer.AsMemory(0, count), end);
            }
        }
    }
}
