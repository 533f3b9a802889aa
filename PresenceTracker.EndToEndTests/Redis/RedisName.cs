using System.Net.Sockets;
using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>
/// A TCP proxy that stands in for the DNS name of a Redis server, as one node resolves it. New connections follow the name, and open ones
/// stay with their server. Thread-safe.
/// </summary>
internal sealed class RedisName : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly HashSet<ProxiedConnection> _open = [];
    private readonly CancellationTokenSource _end = new();
    private readonly TcpListener _listener;
    private readonly Task _accepting;
    private Func<ProxiedConnection, Task> _serve = null!;

    /// <param name="host">The IP address to listen on.</param>
    public RedisName(RedisServer server, string host)
    {
        MoveTo(server);
        _listener = new TcpListener(IPAddress.Parse(host), port: 0);
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public IPEndPoint EndPoint => (IPEndPoint)_listener.LocalEndpoint;

    /// <summary>Sends new connections to this server.</summary>
    public void MoveTo(RedisServer server) => Change(connection => connection.RelayAsync(default, server.Port), _ => { });

    /// <summary>Resets all connections, including new ones until <see cref="MoveTo"/>.</summary>
    public void Close() => Change(_ => Task.CompletedTask, connection => connection.Reset());

    /// <summary>Drops the data of all connections for good, including new ones until <see cref="MoveTo"/>.</summary>
    public void Silence() =>
        Change(
            connection =>
            {
                connection.Blackhole();
                return connection.RelayAsync(default, toPort: 0);
            },
            connection => connection.Blackhole()
        );

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        Close();
        _end.Dispose();
    }

    private void Change(Func<ProxiedConnection, Task> serveNew, Action<ProxiedConnection> changeOpen)
    {
        lock (_lock)
        {
            _serve = serveNew;
            _open.ToList().ForEach(changeOpen);
        }
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            var client = await _listener.AcceptSocketAsync(_end.Token);
            client.NoDelay = true;
            _ = ServeAsync(client);
        }
    }

    private async Task ServeAsync(Socket client)
    {
        using var connection = new ProxiedConnection(client);
        Task serving;
        lock (_lock)
        {
            _open.Add(connection);
            serving = _serve(connection);
        }

        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            _open.Remove(connection);
    }
}
