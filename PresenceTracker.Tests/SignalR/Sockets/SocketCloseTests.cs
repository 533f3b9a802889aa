using System.Net.WebSockets;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>A connection that the server closes ends 2 s later, whatever the client does.</summary>
public sealed class SocketCloseTests
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    [Fact]
    public async Task Shutdown_ends_a_stalled_connection_after_the_close_timeout()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync();
        await using var socket = MemoryWebSocket.Open(app, isVersion1: false, time);
        socket.Gate = new TaskCompletionSource().Task;
        socket.Receive("""[null,"9","phoenix","heartbeat",{}]""");
        await socket.Sending.InTime();

        socket.StopServer();
        Assert.False(socket.Ended.IsCompleted);
        time.Advance(CloseTimeout);

        await socket.Ended.InTime();
    }

    [Fact]
    public async Task A_kick_ends_a_stalled_connection_after_the_close_timeout()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync();
        await using var socket = MemoryWebSocket.Open(app, isVersion1: false, time);
        socket.Receive("""["1","1","room:1","phx_join",{"key":"ann"}]""");
        Assert.Contains("phx_reply", (await socket.SentAsync()).Text, StringComparison.Ordinal);
        Assert.Contains("presence_state", (await socket.SentAsync()).Text, StringComparison.Ordinal);
        socket.Gate = new TaskCompletionSource().Task;
        await app.Tracker.UntrackAsync("room:1", "ann", Owner.Of(Assert.Single(app.Tracker.List("room:1"))));
        await socket.Sending.InTime();

        await socket.KickAsync().InTime();
        Assert.False(socket.Ended.IsCompleted);
        time.Advance(CloseTimeout);

        await socket.Ended.InTime();
    }

    [Fact]
    public async Task The_close_timeout_applies_if_closing_races_with_the_start_of_a_receive()
    {
        var time = new WatchedTimeProvider();
        using var socket = new MemoryWebSocket();
        using var connection = new SocketConnection(socket, SocketVersion.V2, time);
        var closing = Task.CompletedTask;
        time.BeforeTimerChange = due =>
        {
            if (due > CloseTimeout && closing.IsCompleted)
            {
                time.BeforeTimerChange = null;
                closing = connection.CloseAsync(WebSocketCloseStatus.EndpointUnavailable, "the node stops");
            }
        };

        var receiving = connection.ReceiveAsync().AsTask();
        await closing.InTime();
        Assert.False(receiving.IsCompleted);
        time.Advance(CloseTimeout);

        Assert.Null(await receiving.InTime());
    }
}

/// <summary>A fake clock that invokes a callback before any timer is changed.</summary>
internal sealed class WatchedTimeProvider : FakeTimeProvider
{
    public Action<TimeSpan>? BeforeTimerChange { get; set; }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        new WatchedTimer(this, base.CreateTimer(callback, state, dueTime, period));

    private sealed class WatchedTimer(WatchedTimeProvider time, ITimer timer) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            time.BeforeTimerChange?.Invoke(dueTime);
            return timer.Change(dueTime, period);
        }

        public void Dispose() => timer.Dispose();

        public ValueTask DisposeAsync() => timer.DisposeAsync();
    }
}
