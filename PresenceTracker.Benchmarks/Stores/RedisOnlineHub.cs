using Microsoft.AspNetCore.SignalR;
using StackExchange.Redis;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>An online list that counts each user's connections in a Redis hash. It does not remove the users of a crashed server.</summary>
internal sealed class RedisOnlineHub(IConnectionMultiplexer redis) : Hub
{
    private const string Key = "online";

    private readonly IDatabase _database = redis.GetDatabase();

    public override async Task OnConnectedAsync()
    {
        if (await _database.HashIncrementAsync(Key, Context.UserIdentifier) == 1)
            await Clients.Others.SendAsync("UserOnline", Context.UserIdentifier);
        await Clients.Caller.SendAsync("OnlineUsers", (await _database.HashKeysAsync(Key)).ToStringArray());
    }

    public override async Task OnDisconnectedAsync(Exception? exception)
    {
        if (await _database.HashDecrementAsync(Key, Context.UserIdentifier) > 0)
            return;

        await _database.HashDeleteAsync(Key, Context.UserIdentifier);
        await Clients.Others.SendAsync("UserOffline", Context.UserIdentifier);
    }
}
