using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using PresenceTracker.Diagnostics;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>Where a node gets its connection to Redis: it opens its own from a connection string, or borrows the application's.</summary>
internal sealed class RedisSource
{
    private const string BorrowedRemedy =
        "The node cannot replace the application's connection. Use AddPresenceRedis, so that the node opens its own.";

    private static readonly TimeSpan ConfigureTimeout = TimeSpan.FromSeconds(30);

    private readonly IConnectionMultiplexer? _borrowed;
    private readonly ConfigurationOptions? _parsed;
    private readonly Func<ConfigurationOptions, Task>? _configure;
    private ConfigurationOptions? _configured;

    public RedisSource(ConfigurationOptions options, Func<ConfigurationOptions, Task> configure) =>
        (_parsed, _configure, Servers) = (options, configure, Describe(options.EndPoints));

    public RedisSource(IConnectionMultiplexer connection) =>
        (_borrowed, Servers) = (connection, Describe(connection.GetEndPoints(configuredOnly: true)));

    /// <summary>The configured hosts and ports, for the log.</summary>
    public string Servers { get; private set; }

    public bool SendsOnThreadPool => RedisThreads.SendsOnThreadPool(isBorrowed: _borrowed is not null);

    public string ReplicaCause =>
        "The server is a replica, which does not pass messages on to other servers. "
        + (_borrowed is null ? "Unless a failover is in progress, set the connection string to the primary endpoint." : BorrowedRemedy);

    public string SilenceCause => $"The server does not respond.{(_borrowed is null ? "" : $" {BorrowedRemedy}")}";

    /// <returns>The connection to use, those that the caller must close, and the Sentinel that has chosen the server.</returns>
    public async Task<(IConnectionMultiplexer Connection, IConnectionMultiplexer[] Owned, RedisSentinel? Sentinel)> ConnectAsync(
        TimeProvider time
    )
    {
        if (_borrowed is not null)
            return (_borrowed, [], null);

        var options = _configured ??= await ConfigureAsync(time).ConfigureAwait(false);
        await RedisProbe.CheckAsync(options, time).ConfigureAwait(false);
        if (options.ServiceName is null)
        {
            var connection = await ConnectionMultiplexer.ConnectAsync(options.Clone()).ConfigureAwait(false);
            return (connection, [connection], null);
        }

        var sentinels = await ConnectionMultiplexer.SentinelConnectAsync(options.Clone()).ConfigureAwait(false);
        try
        {
            var sentinel = await RedisSentinel.QueryAsync(sentinels, options.ServiceName, time).ConfigureAwait(false);
            var forPrimary = OnlyFor(sentinel.Primary, options);
            await RedisProbe.CheckAsync(forPrimary, time).ConfigureAwait(false);
            var primary = await ConnectionMultiplexer.ConnectAsync(forPrimary).ConfigureAwait(false);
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
        var cause = Flatten(failure)
            .FirstOrDefault(inner => inner is RedisLinkException or RedisServerException or AuthenticationException or SocketException);
        var message = (cause ?? failure) switch
        {
            AuthenticationException tls => $"The TLS handshake failed: {tls.Message} To trust a private certificate, see "
                + $"{RedisConnectionString.Authority} and {RedisConnectionString.Verification} in the manual.",
            RedisConnectionException when failure.Message.StartsWith("Sentinel", StringComparison.Ordinal) => failure.Message,
            RedisConnectionException or TimeoutException when _borrowed is { IsConnected: true } => SilenceCause,
            RedisConnectionException or TimeoutException or OperationCanceledException =>
                "No primary server has responded. Check the host, the port, and whether the server requires TLS.",
            var other => other.Message,
        };

        // A server repeats the arguments of a command that it does not know.
        return FailureText.Of(message, FindPassword());
    }

    // The getter can be the application's code, and its exception can be the very failure that is being reported.
    private string? FindPassword()
    {
        try
        {
            return _configured?.Password;
        }
        catch (Exception)
        {
            return null;
        }
    }

    // The application's function succeeds only once, because the one for Entra ID starts a timer that renews the token forever.
    private async Task<ConfigurationOptions> ConfigureAsync(TimeProvider time)
    {
        var options = _parsed!.Clone();
        try
        {
            await Task.Run(() => _configure!(options)).WaitAsync(ConfigureTimeout, time).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            var outcome = failure is TimeoutException ? "timed out" : "failed";
            throw new RedisLinkException(
                $"The function that configures the connection has {outcome}.",
                FailureText.WithoutSecrets(failure)
            );
        }

        // Fail fast: RedisLink retries with a new connection. Do not disable the library's queue of unsent commands (BacklogPolicy),
        // because in StackExchange.Redis 3, ConnectAsync completes before the connection for subscriptions is up.
        options.AbortOnConnectFail = true;
        options.ConnectRetry = 1;

        // Check the server's role every second instead of every minute. Before version 3, consistency checks replace that check.
        options.ConfigCheckSeconds = 1;
        options.HeartbeatConsistencyChecks = false;

        // The library treats INFO as an administrative command.
        options.AllowAdmin = true;

        RedisThreads.Dedicate(options);

        // Disable two library features that would need permissions for a key and for another channel.
        options.TieBreaker = "";
        options.ConfigurationChannel = "";
        RedisConnectionString.SetDefaultPorts(options);
        Servers = Describe(options.EndPoints);
        return options;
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

    private static IEnumerable<Exception> Flatten(Exception? failure) =>
        failure switch
        {
            null => [],
            AggregateException several => several.InnerExceptions.SelectMany(Flatten),
            _ => [failure, .. Flatten(failure.InnerException)],
        };

    private static string Describe(IEnumerable<EndPoint> servers) => string.Join(", ", servers.Select(EndPointCollection.ToString));
}
