using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>Where a node gets its connection to Redis: from a connection string, or from the application.</summary>
internal sealed class RedisSource
{
    private readonly ConfigurationOptions? _options;
    private readonly IConnectionMultiplexer? _connection;

    public RedisSource(ConfigurationOptions options)
    {
        // Fail fast: RedisLink retries with a new connection. Do not disable the library's queue of unsent commands (BacklogPolicy),
        // because in StackExchange.Redis 3, ConnectAsync completes before the connection for subscriptions is up.
        options.AbortOnConnectFail = true;
        options.ConnectRetry = 1;

        // Frames pass through the thread pool anyway, and waking the library's own threads too costs a tenth more CPU time.
        options.SocketManager = SocketManager.ThreadPool;

        // Disable two library features that would need permissions for a key and for another channel.
        options.TieBreaker = "";
        options.ConfigurationChannel = "";
        (_options, Servers) = (options, Describe(options.EndPoints));
    }

    public RedisSource(IConnectionMultiplexer connection) =>
        (_connection, Servers) = (connection, Describe(connection.GetEndPoints(configuredOnly: true)));

    /// <summary>The configured hosts and ports, for the log.</summary>
    public string Servers { get; }

    /// <returns>The connection to use, those that the caller must close, and the Sentinel that has chosen the server.</returns>
    public async Task<(IConnectionMultiplexer Connection, IConnectionMultiplexer[] Owned, RedisSentinel? Sentinel)> ConnectAsync(
        bool isRetry,
        TimeProvider time
    )
    {
        if (_options is null)
            return (_connection!, [], null);

        // StackExchange.Redis waits for its whole timeout even if the port is closed, and does not report the socket's error.
        if (isRetry && _options.Tunnel is null)
            await DialAnyAsync(_options.EndPoints, TimeSpan.FromMilliseconds(_options.ConnectTimeout), time).ConfigureAwait(false);
        if (_options.ServiceName is null)
        {
            var connection = await ConnectionMultiplexer.ConnectAsync(_options.Clone()).ConfigureAwait(false);
            return (connection, [connection], null);
        }

        var sentinels = await ConnectionMultiplexer.SentinelConnectAsync(_options.Clone()).ConfigureAwait(false);
        try
        {
            var sentinel = await RedisSentinel.QueryAsync(sentinels, _options.ServiceName, time).ConfigureAwait(false);
            var primary = await ConnectionMultiplexer.ConnectAsync(OnlyFor(sentinel.Primary, _options)).ConfigureAwait(false);
            return (primary, [primary, sentinels], sentinel);
        }
        catch
        {
            await sentinels.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the most specific cause of a failure, without the statistics in the library's messages.</summary>
    public string CauseOf(Exception failure)
    {
        var cause = Flatten(failure).FirstOrDefault(inner => inner is RedisServerException or AuthenticationException or SocketException);
        var message = (cause ?? failure) switch
        {
            AuthenticationException tls => $"The TLS handshake failed: {tls.Message} To trust a private certificate, see "
                + $"{RedisConnectionString.Authority} and {RedisConnectionString.Verification} in the manual.",
            RedisConnectionException when failure.Message.StartsWith("Sentinel", StringComparison.Ordinal) => failure.Message,
            RedisConnectionException or TimeoutException or OperationCanceledException =>
                "No primary server has responded. Check the host, the port, and whether the server requires TLS.",
            var other => other.Message,
        };

        // A server repeats the arguments of a command that it does not know.
        return _options?.Password is { Length: > 0 } password ? message.Replace(password, "(hidden)", StringComparison.Ordinal) : message;
    }

    private static ConfigurationOptions OnlyFor(EndPoint primary, ConfigurationOptions sentinels)
    {
        var options = sentinels.Clone();
        options.ServiceName = null;
        options.EndPoints.Clear();
        options.EndPoints.Add(primary);

        // Sentinel usually names an IP address, which a certificate does not have.
        options.SslHost = sentinels.SslHost;
        return options;
    }

    /// <summary>Completes when one of the servers accepts a connection. Otherwise throws the error of the first.</summary>
    private static async Task DialAnyAsync(EndPointCollection servers, TimeSpan timeout, TimeProvider time)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        var attempts = servers.Select(DialAsync).ToList();
        await foreach (var attempt in Task.WhenEach(attempts).ConfigureAwait(false))
        {
            if (attempt.IsCompletedSuccessfully)
                await deadline.CancelAsync().ConfigureAwait(false);
        }

        var all = Task.WhenAll(attempts);
        await all.ConfigureAwait(
            attempts.Exists(attempt => attempt.IsCompletedSuccessfully)
                ? ConfigureAwaitOptions.SuppressThrowing
                : ConfigureAwaitOptions.None
        );

        async Task DialAsync(EndPoint server)
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(server, deadline.Token).ConfigureAwait(false);
        }
    }

    private static IEnumerable<Exception> Flatten(Exception? failure) =>
        failure switch
        {
            null => [],
            AggregateException several => several.InnerExceptions.SelectMany(Flatten),
            _ => [failure, .. Flatten(failure.InnerException)],
        };

    private static string Describe(IEnumerable<EndPoint> servers) => string.Join(", ", servers.Select(EndPointCollection.ToString));
}
