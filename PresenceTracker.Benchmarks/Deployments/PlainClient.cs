using System.Net.Sockets;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Joins and reconnects as SignalR's client with automatic reconnect does, or as phoenix.js does, without parsing JSON.</summary>
internal sealed class PlainClient(string key, string[] rooms, bool isPhoenix, Balancer balancer)
{
    private const int JoinId = 1;

    // The libraries' defaults, in milliseconds.
    private static readonly int[] SignalRDelays = [0, 2_000, 10_000, 30_000];
    private static readonly int[] PhoenixDelays = [10, 50, 100, 150, 200, 250, 500, 1_000, 2_000, 5_000];

    private volatile RawHubConnection? _connection;
    private volatile DeployedServer? _server;
    private volatile TaskCompletionSource<bool>? _update;
    private volatile int _joined;
    private volatile int _updateId;
    private int _pings;

    /// <summary>Whether it is in all its rooms, on a server that stays.</summary>
    public bool IsSettled => _joined == rooms.Length && _server is { IsStopping: false };

    public async Task RunAsync()
    {
        var delays = isPhoenix ? PhoenixDelays : SignalRDelays;
        for (var retry = 0; ; retry++)
        {
            await ServeAsync();
            (retry, _joined) = (_joined > 0 ? 0 : retry, 0);
            _update?.TrySetResult(false);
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

    /// <param name="id">Unique among all clients, and greater than 1.</param>
    /// <returns>The time until the update comes back in a diff; null if the client is moving or busy.</returns>
    public async Task<TimeSpan?> TimeUpdateAsync(int id)
    {
        if (_connection is not { } connection || _joined < rooms.Length || _update is { Task.IsCompleted: false })
            return null;

        var (update, began) = (new TaskCompletionSource<bool>(), Stopwatch.GetTimestamp());
        (_updateId, _update) = (id, update);
        var meta = $$"""{"n":"~{{id}}"}""";
        Send(
            isPhoenix
                ? $$"""["1","2","{{rooms[0]}}","presence_update",{"meta":{{meta}}}]"""
                : $$"""{"type":1,"target":"Update","arguments":["{{rooms[0]}}",{{meta}}]}"""
        );

        // An update is also lost if the connection closed just before it. Any other loss fails the benchmark.
        await ((Task)update.Task).WaitAsync(TimeSpan.FromSeconds(30)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !update.Task.IsCompleted && _connection == connection ? throw new TimeoutException($"An update of {key} was lost.")
            : update.Task is { IsCompleted: true, Result: true } ? Stopwatch.GetElapsedTime(began)
            : null;
    }

    private async Task ServeAsync()
    {
        using var connection = new RawHubConnection(OnReply, isPhoenix);
        var server = _server = balancer.Assign();
        try
        {
            await connection.ConnectAsync(server.Port, isPhoenix ? "/socket/websocket?vsn=2.0.0" : "/hubs/presence");
            _connection = connection;
            foreach (var room in rooms)
            {
                Send(
                    isPhoenix
                        ? $$"""["1","~{{JoinId}}","{{room}}","phx_join",{"key":"{{key}}"}]"""
                        : $$"""{"type":1,"invocationId":"~{{JoinId}}","target":"Join","arguments":["{{room}}","{{key}}",{}]}"""
                );
            }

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
        else if (id == _updateId)
            _update?.TrySetResult(true);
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
