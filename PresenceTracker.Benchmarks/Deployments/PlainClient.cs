using System.Net.Sockets;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Joins and reconnects as SignalR's client with automatic reconnect does, or as phoenix.js does, without parsing JSON.</summary>
internal sealed class PlainClient(string key, string[] rooms, bool isPhoenix, Balancer balancer)
{
    public const int JoinId = 1;

    // The libraries' defaults, in milliseconds.
    private static readonly int[] SignalRDelays = [0, 2_000, 10_000, 30_000];
    private static readonly int[] PhoenixDelays = [10, 50, 100, 150, 200, 250, 500, 1_000, 2_000, 5_000];

    private volatile RawHubConnection? _connection;
    private volatile DeployedServer? _server;
    private volatile int _joined;
    private int _pings;

    /// <summary>Whether it is in all its rooms, on a server that stays.</summary>
    public bool IsSettled => _joined == rooms.Length && _server is { IsStopping: false };

    public static string PathOf(bool isPhoenix) => isPhoenix ? "/socket/websocket?vsn=2.0.0" : "/hubs/presence";

    public static string JoinFrame(string room, string key, bool isPhoenix) =>
        isPhoenix
            ? $$"""["1","~{{JoinId}}","{{room}}","phx_join",{"key":"{{key}}"}]"""
            : $$"""{"type":1,"invocationId":"~{{JoinId}}","target":"Join","arguments":["{{room}}","{{key}}",{}]}""";

    public async Task RunAsync()
    {
        var delays = isPhoenix ? PhoenixDelays : SignalRDelays;
        for (var retry = 0; ; retry++)
        {
            await ServeAsync();
            (retry, _joined) = (_joined > 0 ? 0 : retry, 0);
            if (!isPhoenix && retry == delays.Length)
                return;
            await Task.Delay(delays[Math.Min(retry, delays.Length - 1)]);
        }
    }

    /// <summary>Call it at SignalR's keep-alive interval. That of phoenix.js is twice as long.</summary>
    public void Ping()
    {
        if (!isPhoenix || ++_pings % 2 == 0)
            Send(isPhoenix ? PhoenixFrames.Heartbeat : """{"type":6}""");
    }

    private async Task ServeAsync()
    {
        using var connection = new RawHubConnection(OnReply, isPhoenix);
        var server = _server = balancer.Assign();
        try
        {
            await connection.ConnectAsync(server.Port, PathOf(isPhoenix));
            _connection = connection;
            foreach (var room in rooms)
                Send(JoinFrame(room, key, isPhoenix));

            await connection.ReadUntilClosedAsync();
        }
        catch (SocketException refused) when (refused.SocketErrorCode == SocketError.ConnectionRefused)
        {
            // A proxy tries the next server at once.
            connection.Dispose();
            balancer.Remove(server);
            await ServeAsync();
        }
        catch (Exception closed) when (closed is IOException or SocketException)
        {
            connection.SendClose();
        }

        _connection = null;
    }

    private void OnReply(int id)
    {
        if (id == JoinId)
            _joined++;
    }

    private void Send(string frame)
    {
        try
        {
            _connection?.Send(frame);
        }
        catch (ObjectDisposedException)
        {
            // The connection has just closed.
        }
    }
}
