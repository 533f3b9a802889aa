using System.Net.Sockets;

namespace PresenceTracker.Tests.Cluster.Network;

/// <summary>
/// Partitions real nodes by putting a TCP proxy in front of each. A node advertises its proxy's port, so the link between any two nodes can
/// be blocked. Thread-safe.
/// </summary>
internal sealed class ProxyNetwork : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Link, PartitionKind> _partitions = [];
    private readonly Dictionary<ProxiedConnection, Link> _connections = [];
    private readonly CancellationTokenSource _end = new();
    private readonly List<TcpListener> _listeners = [];
    private readonly List<Task> _accepting = [];
    private bool _isDisposed;

    /// <summary>The bytes that the open connections have carried.</summary>
    public long BytesCarried
    {
        get
        {
            lock (_lock)
                return _connections.Keys.Sum(connection => connection.BytesCarried);
        }
    }

    /// <summary>Relays to a free port.</summary>
    /// <returns>The HOCON of a node that listens there and advertises the relay.</returns>
    public string Serve(int publicPort)
    {
        var port = FreePorts.Take();
        Serve(publicPort, port);
        return $"akka.remote.dot-netty.tcp {{ port = {port}, public-port = {publicPort}, public-hostname = 127.0.0.1 }}";
    }

    /// <summary>Accepts connections on a node's advertised port, and forwards them to its listening port.</summary>
    public void Serve(int publicPort, int listenPort)
    {
        var listener = new TcpListener(IPAddress.Loopback, publicPort);
        listener.Start();
        _listeners.Add(listener);
        _accepting.Add(AcceptAsync(listener, publicPort, listenPort));
    }

    /// <summary>Blocks the links between one node and the others, in both directions.</summary>
    public void Partition(int publicPort, IEnumerable<int> others, PartitionKind kind)
    {
        var links = others.Select(other => Link.Between(publicPort, other)).ToHashSet();
        lock (_lock)
        {
            foreach (var link in links)
            {
                _partitions[link] = kind;
            }

            foreach (var (connection, _) in _connections.Where(pair => links.Contains(pair.Value)).ToList())
            {
                Break(connection, kind);
            }
        }
    }

    /// <summary>Heals the link between two nodes. Blackholed connections stay dead, but new ones work.</summary>
    public void Heal(int publicPort, int other)
    {
        lock (_lock)
        {
            _partitions.Remove(Link.Between(publicPort, other));
        }
    }

    /// <summary>Heals all links.</summary>
    public void Heal()
    {
        lock (_lock)
        {
            _partitions.Clear();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_accepting);
        _listeners.ForEach(listener => listener.Dispose());
        _end.Dispose();
        lock (_lock)
        {
            _isDisposed = true;
            foreach (var connection in _connections.Keys)
            {
                connection.Dispose();
            }
        }
    }

    private static void Break(ProxiedConnection connection, PartitionKind kind)
    {
        if (kind == PartitionKind.Reset)
        {
            connection.Reset();
        }
        else
        {
            connection.Blackhole();
        }
    }

    private async Task AcceptAsync(TcpListener listener, int publicPort, int listenPort)
    {
        try
        {
            while (true)
            {
                var socket = await listener.AcceptSocketAsync(_end.Token);
                _ = ServeAsync(new ProxiedConnection(socket), publicPort, listenPort);
            }
        }
        catch (OperationCanceledException)
        {
            // The network is being disposed. The listeners stop only after this loop, because accepting on a stopped one throws.
        }
    }

    private async Task ServeAsync(ProxiedConnection connection, int publicPort, int listenPort)
    {
        using (connection)
        {
            try
            {
                if (await connection.ReadOriginAsync() is { } origin && TryAdd(connection, Link.Between(origin.Port, publicPort)))
                {
                    await connection.RelayAsync(origin.Read, listenPort);
                }
            }
            catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
            {
                connection.Reset();
            }
            finally
            {
                lock (_lock)
                {
                    _connections.Remove(connection);
                }
            }
        }
    }

    private bool TryAdd(ProxiedConnection connection, Link link)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return false;
            }

            _connections.Add(connection, link);
            if (_partitions.TryGetValue(link, out var kind))
            {
                Break(connection, kind);
            }

            return true;
        }
    }
}

/// <summary>How a network between two nodes fails.</summary>
public enum PartitionKind
{
    /// <summary>Connections are reset, and new ones refused: both sides notice at once.</summary>
    Reset,

    /// <summary>
    /// Data is silently dropped in both directions, also on new connections. Affected connections stay dead after the partition heals.
    /// </summary>
    Blackhole,
}

/// <summary>
/// Two nodes, identified by their advertised ports. The pair is unordered, because Akka.Remote uses one connection for both directions.
/// </summary>
internal readonly record struct Link(int Lower, int Higher)
{
    public static Link Between(int one, int other) => new(Math.Min(one, other), Math.Max(one, other));
}
