using System.Net;
using System.Text.Json;
using StackExchange.Redis;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>
/// One caller that updates a JSON state in Redis with <c>WATCH</c>, <c>GET</c> and <c>MULTI</c>, and retries after a conflict. <c>WATCH</c>
/// belongs to a connection, so each caller has its own.
/// </summary>
internal sealed class RedisCounter(ConnectionMultiplexer connection) : IAsyncDisposable
{
    private readonly IDatabase _database = connection.GetDatabase();

    public static async Task<RedisCounter> ConnectAsync(int port)
    {
        var options = new ConfigurationOptions
        {
            EndPoints = { { IPAddress.Loopback, port } },
            ConnectRetry = 10,
            AbortOnConnectFail = false,
        };
        return new(await ConnectionMultiplexer.ConnectAsync(options));
    }

    public async Task UpdateAsync<TState>(string key, TState initial, Func<TState, TState> update)
    {
        while (true)
        {
            _database.Execute("WATCH", [key], CommandFlags.FireAndForget);
            var stored = (byte[]?)await _database.StringGetAsync(key);
            var state = update(stored is null ? initial : JsonSerializer.Deserialize<TState>(stored)!);

            var json = JsonSerializer.SerializeToUtf8Bytes(state);
            _database.Execute("MULTI", [], CommandFlags.FireAndForget);
            _database.Execute("SET", [key, json], CommandFlags.FireAndForget);
            if (!(await _database.ExecuteAsync("EXEC")).IsNull)
                return;
        }
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
