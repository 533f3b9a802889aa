using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>
/// Passes messages and gaps to a component's callbacks, one at a time and in order. Each component has its own queue, so a slow callback
/// delays no other. Thread-safe.
/// </summary>
/// <param name="callback">Receives null for a gap: messages were missed at this point in the order.</param>
/// <param name="dispatch">Runs work on the renderer's dispatcher.</param>
internal sealed partial class MessageCallbacks(Func<RoomMessage?, Task> callback, Func<Action, Task> dispatch, ILogger logger) : IDisposable
{
    private const int BytesMax = 1024 * 1024;

    // The objects around a payload, so that a queue of tiny messages is bounded too.
    private const int OverheadBytes = 256;

    private readonly Lock _gate = new();
    private readonly Queue<RoomMessage?> _waiting = [];
    private long _bytes;
    private bool _isRunning;
    private bool _isDisposed;
    private bool _hasOverflowed;

    /// <summary>Discards what is waiting. It does not wait for a callback that is running.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _waiting.Clear();
        }
    }

    public void Enqueue(RoomMessage? message)
    {
        bool wasRunning;
        bool isFirstOverflow;
        lock (_gate)
        {
            if (_isDisposed)
                return;

            isFirstOverflow = _bytes > BytesMax && !_hasOverflowed;
            if (_bytes > BytesMax)
            {
                _waiting.Clear();
                _waiting.Enqueue(null);
                (_bytes, _hasOverflowed) = (BytesOf(null), true);
            }

            _waiting.Enqueue(message);
            _bytes += BytesOf(message);
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        if (isFirstOverflow)
            LogOverflow(BytesMax);
        if (!wasRunning)
            dispatch(() => _ = RunAsync());
    }

    private static int BytesOf(RoomMessage? message) =>
        OverheadBytes + (message is null ? 0 : JsonMarshal.GetRawUtf8Value(message.Payload).Length);

    private bool TryDequeue(out RoomMessage? message)
    {
        lock (_gate)
        {
            _isRunning = _waiting.TryDequeue(out message);
            if (_isRunning)
                _bytes -= BytesOf(message);
            return _isRunning;
        }
    }

    private async Task RunAsync()
    {
        while (TryDequeue(out var message))
        {
            try
            {
                await callback(message);
            }
            catch (Exception error)
            {
                // Other users choose the payloads. If Blazor handled this exception, one bad message would end the page of every reader.
                LogCallbackFailed(error);
            }

            // Lets the page handle input between the messages of a busy topic.
            await Task.Yield();
        }
    }

    [LoggerMessage(3421, LogLevel.Error, "A Blazor component's OnMessage or OnMissed callback failed. Later messages are still delivered")]
    private partial void LogCallbackFailed(Exception error);

    [LoggerMessage(3422, LogLevel.Warning, "Dropped messages, because more than {Bytes} bytes were waiting for a slow Blazor component")]
    private partial void LogOverflow(int bytes);
}
