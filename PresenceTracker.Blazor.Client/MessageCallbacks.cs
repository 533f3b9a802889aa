using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Blazor.Client;

/// <summary>
/// Passes messages and notices to a component's callbacks, one at a time and in order. Each component has its own queue, so a slow
/// callback delays no other. Thread-safe.
/// </summary>
/// <param name="dispatch">Runs work on the renderer's dispatcher.</param>
internal sealed partial class MessageCallbacks(Func<MessageEvent, Task> callback, Func<Action, Task> dispatch, ILogger logger) : IDisposable
{
    private const int BytesMax = 1024 * 1024;

    // The objects around a payload, so that a queue of tiny messages is bounded too.
    private const int OverheadBytes = 256;

    private readonly Lock _gate = new();
    private readonly Queue<MessageEvent> _waiting = [];
    private long _bytes;
    private bool _isRunning;
    private bool _isDisposed;
    private bool _hasOverflowed;

    // The consecutive failures of the callback for Subscribed. Used only on the dispatcher.
    private int _failures;
    private bool _isRetryPending;

    /// <summary>Discards what is waiting. It does not wait for a callback that is running.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _waiting.Clear();
        }
    }

    /// <summary>Reports that every later message is delivered.</summary>
    /// <param name="hasGap">Whether earlier ones were missed.</param>
    public void EnqueueSubscribed(bool hasGap)
    {
        if (hasGap)
            Enqueue(new(MessageEventKind.Gap));
        Enqueue(new(MessageEventKind.Subscribed));
    }

    public void Enqueue(MessageEvent next)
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
                _waiting.Enqueue(new(MessageEventKind.Gap));
                _waiting.Enqueue(new(MessageEventKind.Subscribed));
                (_bytes, _hasOverflowed) = (_waiting.Sum(BytesOf), true);
            }

            _waiting.Enqueue(next);
            _bytes += BytesOf(next);
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        if (isFirstOverflow)
            LogOverflow(BytesMax);
        if (!wasRunning)
            dispatch(() => _ = RunAsync());
    }

    private static int BytesOf(MessageEvent waiting) =>
        OverheadBytes + (waiting.Message is { } message ? JsonMarshal.GetRawUtf8Value(message.Payload).Length : 0);

    private bool TryDequeue(out MessageEvent next)
    {
        lock (_gate)
        {
            _isRunning = _waiting.TryDequeue(out next);
            if (_isRunning)
                _bytes -= BytesOf(next);
            return _isRunning;
        }
    }

    private async Task RunAsync()
    {
        while (TryDequeue(out var next))
        {
            try
            {
                await CallAsync(next);
                if (next.Kind == MessageEventKind.Subscribed)
                    _failures = 0;
            }
            catch (OperationCanceledException) when (_isDisposed)
            {
                // A page cancels its own work when it is removed, or changes its topic.
            }
            catch (Exception error)
            {
                // Other users choose the payloads. If Blazor handled this exception, one bad message would end the page of every reader.
                LogCallbackFailed(error);
                if (next.Kind == MessageEventKind.Subscribed && !_isRetryPending)
                    _ = RetrySubscribedAsync();
            }

            // Lets the page handle input between the messages of a busy topic.
            await Task.Yield();
        }
    }

    private async Task CallAsync(MessageEvent next)
    {
        using var trace = CallbackTraces.Start("presence.message");
        await callback(next);
    }

    // That callback loads the history. It is most likely to fail in the outage that has caused the gap.
    private async Task RetrySubscribedAsync()
    {
        _isRetryPending = true;
        await Task.Delay(RetryDelay.Of(_failures++, Random.Shared.NextDouble()), PresenceHubClient.SystemClock);
        _isRetryPending = false;
        if (_failures > 0)
            EnqueueSubscribed(hasGap: false);
    }

    [LoggerMessage(
        3421,
        LogLevel.Error,
        "A Blazor component's OnMessage, OnMissed or OnSubscribed callback failed. Later messages are still delivered"
    )]
    private partial void LogCallbackFailed(Exception error);

    [LoggerMessage(3422, LogLevel.Warning, "Dropped messages, because more than {Bytes} bytes were waiting for a slow Blazor component")]
    private partial void LogOverflow(int bytes);
}

internal enum MessageEventKind
{
    Message,

    /// <summary>Messages may have been missed at this point in the order.</summary>
    Gap,

    /// <summary>Every message that is published from now on is delivered, or reported as a gap.</summary>
    Subscribed,
}

internal readonly record struct MessageEvent(MessageEventKind Kind, RoomMessage? Message = null);
