using System.Collections.Concurrent;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>One attempt to use Redis: a connection, with subscriptions to this node's channel and to the shared one. Thread-safe.</summary>
internal sealed class RedisSession : IDisposable
{
    /// <summary>The name of the channel on which all nodes announce themselves. It cannot be a node's host.</summary>
    public const string AllNodes = "nodes";

    // A message that is published on a replica does not reach the other servers.
    private const CommandFlags OnPrimary = CommandFlags.DemandMaster;

    private readonly ConcurrentDictionary<string, RedisChannel> _channels = new(StringComparer.Ordinal);
    private readonly IConnectionMultiplexer _connection;
    private readonly IConnectionMultiplexer[] _owned;
    private readonly ISubscriber _subscriber;
    private readonly RedisClusterMonitor _cluster;
    private readonly string _prefix;

    // Includes the connection's own prefix, which StackExchange.Redis 4 does not add to a channel in a raw command.
    private readonly string _fullPrefix;
    private readonly string _self;
    private readonly Action<RedisChannel, RedisValue> _onShared;
    private volatile IServer? _server;
    private volatile bool _isBroken;
    private bool _asksForRole;

    /// <param name="owned">The connections to close with the session. Empty if the application owns the connection.</param>
    /// <param name="onShared">Receives the messages of the shared channel, in any order.</param>
    public RedisSession(
        IConnectionMultiplexer connection,
        IConnectionMultiplexer[] owned,
        string cluster,
        string self,
        Action<RedisValue> onShared
    )
    {
        (_connection, _owned, _self) = (connection, owned, self);
        _subscriber = connection.GetSubscriber();
        _cluster = new RedisClusterMonitor(connection);
        _onShared = (_, message) => onShared(message);
        _asksForRole = owned.Length == 0;
        connection.ConnectionFailed += OnConnectionFailed;

        // Redis shares channels between its databases, but operators expect a database number to separate their environments.
        _prefix = $"presence:{{{cluster}}}:{connection.GetDatabase().Database}:";
        _fullPrefix = ChannelPrefixOf(connection) + _prefix;
    }

    /// <summary>Whether the connection has closed. The library may have reopened it since, perhaps to another server.</summary>
    public bool IsBroken => _isBroken;

    /// <inheritdoc cref="RedisClusterMonitor.PollForFailure"/>
    public bool PollForClusterFailure() => _server is { ServerType: ServerType.Cluster } && _cluster.PollForFailure();

    /// <param name="onOwn">Receives the messages of this node's channel, in order.</param>
    public async Task SubscribeAsync(Action<RedisValue> onOwn)
    {
        // Only a queue keeps the order. It stays small, because each sender limits its unacknowledged bytes.
        var queue = await _subscriber.SubscribeAsync(ChannelOf(_self), OnPrimary).ConfigureAwait(false);
        queue.OnMessage(message => onOwn(message.Message));
        await _subscriber.SubscribeAsync(ChannelOf(AllNodes), _onShared, OnPrimary).ConfigureAwait(false);

        // Publish on the server that has our subscription. Since 2.9, StackExchange.Redis spreads messages over a Redis Cluster, which
        // reorders them. In a failover, any version can publish on the new primary while the subscriptions are still on the previous one.
        if (_subscriber.SubscribedEndpoint(ChannelOf(_self)) is { } endPoint)
            _server = _connection.GetServer(endPoint);
    }

    /// <param name="node">The host of the receiver, or <see cref="AllNodes"/>.</param>
    public Task PublishAsync(string node, byte[] message, CommandFlags flags = CommandFlags.None) =>
        _server is { } server
            ? server.ExecuteAsync("PUBLISH", [_fullPrefix + node, (RedisValue)message], flags)
            : _subscriber.PublishAsync(ChannelOf(node), message, flags | OnPrimary);

    /// <summary>
    /// Whether the session's server is a replica or, before <see cref="SubscribeAsync"/>, all connected servers are. A replica echoes a
    /// node's own messages like a primary. In a Redis Cluster the role does not matter, because every server passes messages on.
    /// </summary>
    public async ValueTask<bool> IsOnReplicaAsync()
    {
        if (_server is not { } server)
            return Array.FindAll(_connection.GetServers(), one => one.IsConnected) is [_, ..] connected && connected.All(IsReplica);
        if (!_asksForRole || server.ServerType == ServerType.Cluster)
            return IsReplica(server);

        // On the application's connection, the library checks the role only once a minute.
        try
        {
            return await server.RoleAsync().ConfigureAwait(false) is Role.Replica;
        }
        catch (Exception unsupported) when (unsupported is RedisServerException or RedisCommandException)
        {
            _asksForRole = false;
            return IsReplica(server);
        }
        catch (RedisTimeoutException)
        {
            // The thread pool may be blocked. If Redis is silent instead, the missing echoes show that.
            return IsReplica(server);
        }

        static bool IsReplica(IServer server) => server is { IsReplica: true, ServerType: not ServerType.Cluster };
    }

    /// <summary>Whether the server was a replica before it became the primary. Redis does not report when that was.</summary>
    public async Task<bool> WasPromotedAsync()
    {
        if (_server is not { ServerType: not ServerType.Cluster } server)
            return false;

        try
        {
            var fields = (await server.InfoAsync("replication").ConfigureAwait(false)).SelectMany(section => section);
            return fields.Any(field => field.Key == "second_repl_offset" && long.TryParse(field.Value, out var offset) && offset > 0);
        }
        catch (Exception unsupported) when (unsupported is RedisServerException or RedisCommandException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _connection.ConnectionFailed -= OnConnectionFailed;
        foreach (var connection in _owned)
        {
            connection.Close(allowCommandsToComplete: false);
            connection.Dispose();
        }

        if (_owned.Length > 0)
            return;

        // Even a failed subscription stays registered with the connection. Another node may use the shared channel on it.
        Unsubscribe(_self, handler: null);
        Unsubscribe(AllNodes, _onShared);
    }

    // ConfigurationOptions.Parse could fail on another setting, such as a password with a comma.
    private static string ChannelPrefixOf(IConnectionMultiplexer connection)
    {
        const string Setting = "channelPrefix=";
        var found = connection.Configuration.Split(',').LastOrDefault(part => part.StartsWith(Setting, StringComparison.Ordinal));
        return found is null ? "" : found[Setting.Length..];
    }

    private void Unsubscribe(string node, Action<RedisChannel, RedisValue>? handler)
    {
        try
        {
            _subscriber.Unsubscribe(ChannelOf(node), handler, CommandFlags.FireAndForget);
        }
        catch (Exception unsent) when (unsent is RedisException or RedisCommandException or ObjectDisposedException)
        {
            // The library has removed the handler, but does not send the command to a server that has become a replica.
        }
    }

    private void OnConnectionFailed(object? sender, ConnectionFailedEventArgs failure)
    {
        if (_server?.EndPoint.Equals(failure.EndPoint) == true)
            _isBroken = true;
        _cluster.OnConnectionFailed();
    }

    private RedisChannel ChannelOf(string node)
    {
        if (_channels.TryGetValue(node, out var channel))
            return channel;

        // Bound the cache: every start of a node has a new name.
        if (_channels.Count >= WireLimits.NodesMax)
            _channels.Clear();
        return _channels[node] = RedisChannel.Literal(_prefix + node);
    }
}
