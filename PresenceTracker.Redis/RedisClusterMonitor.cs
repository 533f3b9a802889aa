using System.Net;
using StackExchange.Redis;

namespace PresenceTracker.Redis;

/// <summary>
/// Notices the failure of any server of a Redis Cluster. The library chooses the server of a subscription, so other nodes may depend on one
/// that this node does not use. Their new connections wait for that server for longer than the failure detector waits for them.
/// </summary>
internal sealed class RedisClusterMonitor(IConnectionMultiplexer connection)
{
    // Two polls can follow each other closely, so one missing reply proves nothing.
    private const int MissedPollsMin = 2;

    // The library keeps a removed server in its list.
    private const int MissedPollsMax = 20;

    private readonly Dictionary<EndPoint, (Task<bool> Ping, int MissedPolls)> _servers = [];
    private bool _hasLostConnection;

    /// <summary>Covers a restart between two polls. Thread-safe.</summary>
    public void OnConnectionFailed() => Volatile.Write(ref _hasLostConnection, true);

    /// <summary>Returns whether a server has recently stopped responding. Call it once a second.</summary>
    public bool PollForFailure()
    {
        var hasFailure = Interlocked.Exchange(ref _hasLostConnection, false);
        foreach (var server in connection.GetServers())
        {
            if (_servers.TryGetValue(server.EndPoint, out var last))
            {
                var missed = last.Ping is { IsCompleted: true, Result: true } ? 0 : last.MissedPolls + 1;
                _servers[server.EndPoint] = (last.Ping.IsCompleted ? TryPingAsync(server) : last.Ping, missed);
                hasFailure |= missed is >= MissedPollsMin and <= MissedPollsMax;
            }
            else if (server.IsConnected)
            {
                _servers[server.EndPoint] = (TryPingAsync(server), 0);
            }
        }

        return hasFailure;
    }

    private static async Task<bool> TryPingAsync(IServer server)
    {
        if (!server.IsConnected)
            return false;

        try
        {
            await server.PingAsync().ConfigureAwait(false);
            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }
}
