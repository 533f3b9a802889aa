using System.Net;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>
/// Asks Sentinel which server is the primary. After a planned failover, the previous primary accepts messages for about ten more seconds.
/// StackExchange.Redis may use either server meanwhile, so nodes would not hear each other, although each hears itself.
/// </summary>
internal sealed class RedisSentinel
{
    private readonly IConnectionMultiplexer _connection;
    private readonly string _service;
    private Task<bool> _isReplaced = Task.FromResult(false);

    private RedisSentinel(IConnectionMultiplexer connection, string service, EndPoint primary) =>
        (_connection, _service, Primary) = (connection, service, primary);

    /// <summary>The primary at the time of the first query.</summary>
    public EndPoint Primary { get; }

    /// <exception cref="RedisConnectionException">No Sentinel has named a primary.</exception>
    public static async Task<RedisSentinel> QueryAsync(IConnectionMultiplexer connection, string service) =>
        new(connection, service, await FindPrimaryAsync(connection, service).ConfigureAwait(false));

    /// <summary>Returns whether the last query has named another primary, and starts the next query. Never waits.</summary>
    public bool PollForFailover()
    {
        if (_isReplaced is { IsCompleted: true, Result: false })
            _isReplaced = IsReplacedAsync();
        return _isReplaced is { IsCompleted: true, Result: true };
    }

    // The most common answer wins, because a Sentinel that is cut off from the others keeps naming the previous primary.
    private static async Task<EndPoint> FindPrimaryAsync(IConnectionMultiplexer connection, string service)
    {
        var queries = connection.GetServers().Where(sentinel => sentinel.IsConnected).Select(AskAsync).ToList();
        Task all = Task.WhenAll(queries);
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var answers = queries.Where(query => query.IsCompletedSuccessfully).Select(query => query.Result).OfType<EndPoint>();
        return answers.GroupBy(primary => primary).MaxBy(votes => votes.Count())?.Key
            ?? throw new RedisConnectionException(
                ConnectionFailureType.UnableToConnect,
                $"Sentinel has named no primary for the service '{service}'. Check serviceName, and that the hosts are Sentinel servers.",
                all.Exception
            );

        async Task<EndPoint?> AskAsync(IServer sentinel) =>
            await sentinel.SentinelGetMasterAddressByNameAsync(service).ConfigureAwait(false);
    }

    private async Task<bool> IsReplacedAsync()
    {
        try
        {
            return !Primary.Equals(await FindPrimaryAsync(_connection, _service).ConfigureAwait(false));
        }
        catch (RedisConnectionException)
        {
            // The primary can work without Sentinel.
            return false;
        }
    }
}
