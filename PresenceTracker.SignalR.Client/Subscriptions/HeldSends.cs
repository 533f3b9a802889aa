using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>A topic's messages that wait for a join, because by default only members may send, or for a move to another node.</summary>
internal sealed class HeldSends(Reconciler reconciler, string topic)
{
    private const int CountMax = 10_000;

    private readonly Queue<(object?[] Arguments, TaskCompletionSource<JsonElement> Result)> _sends = [];

    public bool IsEmpty => _sends.Count == 0;

    private bool IsOpeningFirstConnection => reconciler.Connector is { Status: PresenceConnectionStatus.Connecting, Error: null };

    public Task Add(string name, JsonElement payload, bool waitsForFirstConnection)
    {
        if (!waitsForFirstConnection || !IsOpeningFirstConnection)
            reconciler.RequireSession();
        if (_sends.Count >= CountMax)
            throw new InvalidOperationException($"{CountMax} messages are already waiting for the join of {topic}.");

        var result = new TaskCompletionSource<JsonElement>(TaskCreationOptions.RunContinuationsAsynchronously);
        _sends.Enqueue(([topic, name, payload], result));
        return result.Task;
    }

    /// <summary>Call it when no join is pending. Without a connection, the messages fail.</summary>
    public void Release()
    {
        // Messages also wait during a move (HoldsSends), because they could overtake those sent through the old node.
        while (!reconciler.Mover.HoldsSends && !IsOpeningFirstConnection && _sends.TryDequeue(out var send))
        {
            if (reconciler.Connector.Session is { } session)
                session.InvokeAsync("SendToTopic", send.Arguments, send.Result);
            else
                send.Result.SetException(HubSession.NotConnected());
        }
    }

    public void SendThrough(HubSession session)
    {
        while (_sends.TryDequeue(out var send))
            session.InvokeAsync("SendToTopic", send.Arguments, send.Result);
    }

    public void OnConnectionLost()
    {
        while (_sends.TryDequeue(out var send))
            send.Result.SetException(HubSession.ConnectionLost());
    }
}
