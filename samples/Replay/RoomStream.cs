using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text.Json;

namespace Replay;

/// <summary>Reads a room's event stream from one node, and applies every diff to a local copy of the state.</summary>
internal sealed class RoomStream(Node node, string room)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _began = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private RoomState? _state;

    /// <summary>Completes when the room's initial state arrives.</summary>
    public Task Began => _began.Task;

    /// <summary>The first error in the stream; null if there was none.</summary>
    public string? Error { get; private set; }

    public int DiffCount { get; private set; }

    /// <summary>Reads the stream until cancelled. Reconnects if the node ends the stream or is temporarily unavailable.</summary>
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        using var retry = new PeriodicTimer(RetryAfter);
        try
        {
            while (true)
            {
                await FollowOnceAsync(cancellationToken);
                await retry.WaitForNextTickAsync(cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The replay is over.
        }
    }

    /// <returns>Whether the state built from the diffs equals the node's list.</returns>
    public bool IsEqualTo(RoomState list)
    {
        lock (_lock)
        {
            return _state is not null && _state.IsEqualTo(list);
        }
    }

    private async Task FollowOnceAsync(CancellationToken cancellationToken)
    {
        try
        {
            await node.CheckAsync();
            await foreach (var e in node.EventsAsync(room, cancellationToken))
            {
                Apply(e);
            }
        }
        catch (Exception ended) when (ended is NodeLostException or HttpRequestException or SocketException or IOException)
        {
            // The next presence_state replaces the state.
        }
    }

    private void Apply(SseItem<string> e)
    {
        using var data = JsonDocument.Parse(e.Data);
        lock (_lock)
        {
            if (e.EventType == "presence_state")
            {
                _state = RoomState.Of(data.RootElement);
                _began.TrySetResult();
            }
            else
            {
                DiffCount++;
                Error ??= _state!.Apply(data.RootElement);
            }
        }
    }
}
