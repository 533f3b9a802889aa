using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client;

// What is said in the room.
public sealed partial class PresenceRoom
{
    // Of a handler that takes longer than they come. Our choice.
    private const int UnheardMax = 10_000;

    private readonly Queue<TaskCompletionSource> _speakers = [];
    private int _unheard;
    private int _isLosing;
    private Action<RoomMessage>? _said;
    private Stay? _missedIn;
    private bool _isLettingSpeak;

    /// <summary>
    /// Raised for each message sent to the topic, on any server, including your own. Messages sent while the client is disconnected are not
    /// delivered; see <see cref="MessagesMissed"/>. Add the first handler before you join, so that none is missed.
    /// </summary>
    public event Action<RoomMessage>? Said
    {
        add
        {
            (Stay Stay, CancellationToken Life)? entered;
            lock (_gate)
            {
                // A later join subscribes by itself.
                entered = _said is null && _entered?.Stay == _stay ? _entered : null;
                _said += value;
            }

            if (entered is var (stay, life))
                PresenceHubClient.Watch(ListenLaterAsync(stay, TimeSpan.Zero, attempt: 0, life));
        }
        remove
        {
            lock (_gate)
                _said -= value;
        }
    }

    /// <summary>
    /// Raised with the topic's name when messages may have been missed: the client or a handler was too slow, or the room was rejoined
    /// after a reconnect. Delivery has already resumed, so you can fetch the missed messages from your own backend. Raised only if
    /// <see cref="Said"/> has a handler.
    /// </summary>
    public event Action<string>? MessagesMissed;

    /// <summary>
    /// Sends a message to all subscribers of the topic. The call fails if the client is disconnected; the message is not queued. If the
    /// room is being rejoined after a reconnect, the call waits for the rejoin. By default, you must join before you send.
    /// </summary>
    /// <param name="name">The kind of message, such as <c>typing</c>.</param>
    /// <param name="payload">Serialized to JSON.</param>
    /// <exception cref="HubException">
    /// The server rejected the call. Use <see cref="HubExceptionExtensions.GetErrorCode"/> for the reason.
    /// </exception>
    /// <exception cref="InvalidOperationException">The client is not connected, or the connection was lost during the call.</exception>
    public async Task SendAsync(string name, object? payload = null)
    {
        TaskCompletionSource? permit = null;
        lock (_gate)
        {
            var isEntering = _stay is not null && !_isAnswered && _client.Life is not null;
            if (isEntering || _isLettingSpeak)
                _speakers.Enqueue(permit = new TaskCompletionSource());
        }

        if (permit is not null)
            await permit.Task.ConfigureAwait(false);
        var sent = _client.AskAsync<object>("SendToTopic", Topic, name, ClientJson.Written(payload));

        // The thread is that of all who have waited: the next one speaks before the caller goes on.
        if (permit is not null && SynchronizationContext.Current is null)
            await Task.Yield();
        await sent.ConfigureAwait(false);
    }

    /// <summary>Releases the callers that are waiting for the result of the join. The caller must hold the lock.</summary>
    private void EndEntry(bool isAnswered)
    {
        _isAnswered = isAnswered;
        if (_speakers.Count == 0 || _isLettingSpeak)
            return;

        _isLettingSpeak = true;
        _ = Task.Run(LetSpeak);
    }

    /// <summary>One after the other: each has sent its message when the next one goes on.</summary>
    private void LetSpeak()
    {
        while (true)
        {
            TaskCompletionSource? next;
            lock (_gate)
            {
                _isLettingSpeak = _speakers.TryDequeue(out next);
            }

            if (next is null)
                return;
            next.TrySetResult();
        }
    }

    internal void TakeMessage(RoomMessage message)
    {
        if (Interlocked.Increment(ref _unheard) > UnheardMax)
        {
            Interlocked.Decrement(ref _unheard);
            if (Interlocked.Exchange(ref _isLosing, 1) == 0)
            {
                var dropped = $"Messages of {Topic} were dropped, because {UnheardMax} were waiting for a slow handler.";
                _client.Raise(() => throw new InvalidOperationException(dropped));
            }

            TakeMissed();
            return;
        }

        _client.Raise(() =>
        {
            if (Interlocked.Decrement(ref _unheard) == 0)
                Volatile.Write(ref _isLosing, 0);
            if (_stay is not null)
                _client.Call(_said, told => told(message));
        });
    }

    internal void TakeMissed()
    {
        if (Volatile.Read(ref _stay) is { } stay)
            RaiseMissed(stay);
    }

    private void RaiseMissed(Stay stay)
    {
        // An event that is still queued also covers this gap.
        if (_said is null || Interlocked.Exchange(ref _missedIn, stay) == stay)
            return;

        _client.Raise(() =>
        {
            Interlocked.CompareExchange(ref _missedIn, null, stay);
            if (_stay == stay)
                _client.Call(MessagesMissed, told => told(Topic));
        });
    }

    /// <summary>Subscribes to the topic's messages. If the server is busy, retries in the background and then reports the gap.</summary>
    private async Task ListenAsync(Stay stay, int attempt, CancellationToken life)
    {
        var refused = await AskForMessagesAsync(life, "ListenToTopic").ConfigureAwait(false);
        if (refused?.GetErrorCode() is PresenceErrorCodes.RateLimited or PresenceErrorCodes.Overloaded)
            PresenceHubClient.Watch(ListenLaterAsync(stay, RetryDelay.Of(attempt, Random.Shared.NextDouble()), attempt + 1, life));
        else if (refused is null && attempt > 0)
            RaiseMissed(stay);
    }

    private async Task ListenLaterAsync(Stay stay, TimeSpan delay, int attempt, CancellationToken life)
    {
        try
        {
            await Task.Delay(delay, life).ConfigureAwait(false);
            if (Volatile.Read(ref _stay) == stay)
                await ListenAsync(stay, attempt, life).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is ConnectionLostException or OperationCanceledException)
        {
            // The rejoin on the next connection subscribes again.
        }
    }

    /// <summary>Does nothing if <see cref="Said"/> has no handler.</summary>
    /// <returns>
    /// The error if the server rejects the call. It may still accept a join: only members may listen, or it is too old for messages.
    /// </returns>
    private async Task<HubException?> AskForMessagesAsync(CancellationToken life, string method)
    {
        if (_said is null)
            return null;

        try
        {
            await _client.InvokeAsync(life, method, Topic).ConfigureAwait(false);
            return null;
        }
        catch (HubException refused)
        {
            return refused;
        }
    }
}
