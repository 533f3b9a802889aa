using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Runs the application's callbacks for one connection, one at a time, and writes what they send. A callback that throws is logged, and one
/// that hangs disconnects its client.
/// </summary>
/// <param name="topic">The topic that large messages are accounted to.</param>
internal sealed class CallbackRunner(HubClient client, string topic, IServiceProvider services, UserTrackingLog log)
{
    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(30);

    private readonly CallbackSource _source = new(client.Connection, client.Session.Outbox, topic);

    public bool IsEnded => _source.IsEnded;

    private HubRecipient Recipient => field ??= new(client, _source, services);

    /// <summary>Small messages stay buffered until <see cref="FlushAsync"/>.</summary>
    public async Task CallAsync<T>(Func<HubRecipient, T, Task>? callback, T argument)
    {
        if (callback is null || _source.IsEnded)
            return;

        _source.BeginBuffering();
        var call = InvokeAsync(callback, argument);
        if (!call.IsCompleted)
            await WaitForCallbackAsync(call).ConfigureAwait(false);

        // Backpressure, also for a callback that does not await what it sends.
        await _source.LastWrite.ConfigureAwait(false);
    }

    /// <summary>When thousands connect at once, their lists must not all be created and then wait for memory.</summary>
    public async Task WaitForMemoryAsync(long listBytes)
    {
        var session = client.Session;
        if (listBytes > SharedPayload.LargeBytes)
            await session.Budget.Copies.WaitForRoomAsync(session.Outbox, topic, listBytes, client.Aborted).ConfigureAwait(false);
    }

    public Task FlushAsync() => _source.FlushAsync();

    /// <summary>Drops all further messages at once. Can be called repeatedly.</summary>
    /// <returns>Completes when a write that has begun has ended, which a slow client delays.</returns>
    public Task EndAsync() => _source.EndAsync();

    private async Task WaitForCallbackAsync(Task call)
    {
        // Send the buffered messages of earlier callbacks, which must not wait for this one.
        var write = _source.FlushAsync();
        while (true)
        {
            await write.ConfigureAwait(false);
            await call.WaitAsync(CallbackTimeout, client.Session.Registry.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompleted || _source.IsEnded)
                return;

            // Restart the timeout if the callback has sent something meanwhile, because it may only have been waiting for a slow client.
            if (write == _source.LastWrite)
                break;

            write = _source.LastWrite;
        }

        // Later events must not overtake this one. The client gets a current list when it reconnects.
        log.CallbackTimedOut(CallbackTimeout);
        _ = _source.EndAsync();
        client.Abort();
    }

    private async Task InvokeAsync<T>(Func<HubRecipient, T, Task> callback, T argument)
    {
        using var trace = CallbackTraces.Start("presence.user_event");
        try
        {
            await Recipient.RunInScopeAsync(callback, argument).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            log.CallbackFailed(failure);
        }
    }
}
