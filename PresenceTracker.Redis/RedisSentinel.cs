using System.Globalization;
using System.Net;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>
/// Asks Sentinel which server is the primary. After a planned failover, the previous primary accepts messages for about ten more seconds.
/// StackExchange.Redis may use either server meanwhile, so nodes would not hear each other, although each hears itself.
/// </summary>
internal sealed class RedisSentinel
{
    // A Sentinel often runs on the primary's machine, and fails with it.
    private static readonly TimeSpan SlowSentinelTimeout = TimeSpan.FromSeconds(1);

    private readonly IConnectionMultiplexer _connection;
    private readonly string _service;
    private readonly TimeProvider _time;
    private readonly Answer _first;
    private Task<bool> _isReplaced = Task.FromResult(false);

    private RedisSentinel(IConnectionMultiplexer connection, string service, TimeProvider time, Answer first) =>
        (_connection, _service, _time, _first) = (connection, service, time, first);

    /// <summary>The primary at the time of the first query.</summary>
    public EndPoint Primary => _first.Primary;

    /// <exception cref="RedisConnectionException">No Sentinel has named a primary.</exception>
    public static async Task<RedisSentinel> QueryAsync(IConnectionMultiplexer connection, string service, TimeProvider time) =>
        new(connection, service, time, await FindPrimaryAsync(connection, service, time).ConfigureAwait(false));

    /// <summary>Returns whether the last query has named a newer primary, and starts the next query. Never waits.</summary>
    public bool PollForFailover()
    {
        if (_isReplaced is { IsCompleted: true, Result: false })
            _isReplaced = IsReplacedAsync();
        return _isReplaced is { IsCompleted: true, Result: true };
    }

    // The highest configuration epoch wins, as among the Sentinels. One that is cut off from the others keeps naming the previous primary.
    private static async Task<Answer> FindPrimaryAsync(IConnectionMultiplexer connection, string service, TimeProvider time)
    {
        var queries = connection.GetServers().Where(sentinel => sentinel.IsConnected).Select(AskAsync).ToList();
        Task all = Task.WhenAll(queries);
        await all.WaitAsync(SlowSentinelTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Newest() is null)
            await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Newest()
            ?? throw new RedisConnectionException(
                ConnectionFailureType.UnableToConnect,
                $"Sentinel has named no primary for the service '{service}'. Check serviceName, and that the hosts are Sentinel servers.",
                all.Exception
            );

        Answer? Newest() =>
            queries.Where(query => query.IsCompletedSuccessfully).Select(query => query.Result).MaxBy(found => found?.Epoch);

        // SENTINEL MASTER has the new epoch as soon as a replica is promoted, but its address only when the failover has ended.
        async Task<Answer?> AskAsync(IServer sentinel)
        {
            var state = await sentinel.SentinelMasterAsync(service).ConfigureAwait(false);
            var epoch = long.Parse(state.Single(field => field.Key == "config-epoch").Value, CultureInfo.InvariantCulture);
            var primary = await sentinel.SentinelGetMasterAddressByNameAsync(service).ConfigureAwait(false);
            return primary is null ? null : new Answer(primary, epoch);
        }
    }

    private async Task<bool> IsReplacedAsync()
    {
        try
        {
            var newest = await FindPrimaryAsync(_connection, _service, _time).ConfigureAwait(false);
            return newest.Epoch > _first.Epoch && !newest.Primary.Equals(Primary);
        }
        catch (RedisConnectionException)
        {
            // The primary can work without Sentinel.
            return false;
        }
    }

    private sealed record Answer(EndPoint Primary, long Epoch);
}
