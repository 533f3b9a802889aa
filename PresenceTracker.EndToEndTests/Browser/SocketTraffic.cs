using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Records the WebSockets of a page.</summary>
internal sealed class SocketTraffic
{
    private int _sockets;

    public int Sockets => Volatile.Read(ref _sockets);

    public ConcurrentQueue<string> Sent { get; } = new();

    public ConcurrentQueue<string> Received { get; } = new();

    /// <remarks>One frame can have several calls.</remarks>
    public int CallsOf(string method) => Sent.Sum(frame => frame.AsSpan().Count($"\"target\":\"{method}\""));

    public Task RecordAsync(IPage page)
    {
        page.WebSocket += (_, socket) =>
        {
            Interlocked.Increment(ref _sockets);
            socket.FrameSent += (_, frame) => Sent.Enqueue(frame.Text!);
            socket.FrameReceived += (_, frame) => Received.Enqueue(frame.Text!);
        };
        return Task.CompletedTask;
    }
}
