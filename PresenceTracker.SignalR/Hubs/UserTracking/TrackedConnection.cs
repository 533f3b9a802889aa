using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Keeps one connection of an application's hub listed in the topic that its current claims select, and runs the application's callbacks
/// for that topic. The hub has other jobs too, so a connection that cannot be listed stays open, unless this node cannot recover.
/// </summary>
internal sealed class TrackedConnection(HubClient client, UserTrackingOptions options, IServiceProvider services, UserTrackingLog log)
{
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromSeconds(30);

    private static readonly Refusal OtherTopic = new(PresenceErrorCode.Forbidden, "The user's claims no longer select this topic.");

    // The changes of identity that have yet to be handled. The first run counts as one, so that only one run is in progress at a time.
    private int _changes = 1;

    private string? _topic;
    private bool _isTracked;

    private enum Outcome
    {
        Done, // Nothing more to try: tracked, no topic, rejected for good, or disconnected.
        Retry, // A temporary failure. Track again after a delay.
        Reconnect, // This node cannot recover. Abort the connection, so that the client can reach another node.
    }

    private Tracker Tracker => client.Session.Tracker;

    /// <summary>Makes the first attempt to list the connection.</summary>
    /// <returns>Starts the callbacks and any retries. Call it once the hub has accepted the connection.</returns>
    public async Task<Action> TrackAsync()
    {
        client.Identity.Changed += OnIdentityChanged;
        var first = await TryTrackAsync().ConfigureAwait(false);
        return () => Run(() => FollowAsync(first));
    }

    private void Run(Func<Task> work) => Tracker.Background.Observe(nameof(TrackedConnection), Task.Run(work));

    private void OnIdentityChanged()
    {
        if (Interlocked.Increment(ref _changes) == 1)
            Run(async () => await FollowAsync(await TryTrackAsync().ConfigureAwait(false)).ConfigureAwait(false));
    }

    private async Task FollowAsync(Attempt attempt)
    {
        await RetryAndRunCallbacksAsync(attempt).ConfigureAwait(false);
        for (var handled = 1; Interlocked.Add(ref _changes, -handled) is > 0 and var waiting; handled = waiting)
            await RetryAndRunCallbacksAsync(await TryTrackAsync().ConfigureAwait(false)).ConfigureAwait(false);
    }

    private async Task RetryAndRunCallbacksAsync(Attempt attempt)
    {
        for (var delay = RetryDelayMin; attempt.Outcome != Outcome.Done; delay = 2 * delay < RetryDelayMax ? 2 * delay : RetryDelayMax)
        {
            // A reconnect waits too, because SignalR's automatic reconnect retries at once, and may come back to this node.
            var jittered = delay * (1 + Random.Shared.NextDouble());
            await Task.Delay(jittered, Tracker.SystemClock, client.Aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (client.IsClosed)
                return;

            if (attempt.Outcome != Outcome.Retry)
            {
                client.Abort();
                return;
            }

            attempt = await TryTrackAsync().ConfigureAwait(false);
        }

        if (attempt.Events is { } events)
            Run(events.RunCallbacksAsync);
    }

    private async Task<Attempt> TryTrackAsync()
    {
        using var trace = CallbackTraces.StartUnlessInCall("presence.authorize");
        try
        {
            await SelectTopicAsync().ConfigureAwait(false);
            if (_topic is null || _isTracked)
                return new(Outcome.Done);

            var events = await TrackInAsync(_topic).ConfigureAwait(false);
            _isTracked = true;
            return new(Outcome.Done, events);
        }
        catch (Exception) when (client.IsClosed)
        {
            return new(Outcome.Done);
        }
        catch (Exception failure) when (failure is TrackerStoppedException or ShardUnavailableException { IsForGood: true })
        {
            return new(Outcome.Reconnect);
        }
        catch (PresenceException failure)
        {
            client.Session.OnRefused(Refusal.Of(failure), _topic);
            log.NotListed($"{failure.Code}", _topic ?? "", failure.Message);
            var isTransient = failure.Code is PresenceErrorCode.Unavailable or PresenceErrorCode.Overloaded or PresenceErrorCode.Timeout;
            return new(isTransient ? Outcome.Retry : Outcome.Done);
        }
        catch (Exception failure)
        {
            log.AuthorizerFailed(failure);
            return new(Outcome.Retry);
        }
    }

    // Also leaves the previous topic if the selector throws, because the user may no longer belong there.
    private async Task SelectTopicAsync()
    {
        string? selected = null;
        try
        {
            selected = options.TopicSelector is { } select ? select(client.Caller) : options.Topic;
        }
        finally
        {
            await MoveToAsync(selected).ConfigureAwait(false);
        }
    }

    private Task MoveToAsync(string? selected)
    {
        var previous = _topic;
        _topic = selected;
        if (previous is null || previous == selected)
            return Task.CompletedTask;

        _isTracked = false;
        client.Session.Driver.Apply(core =>
            core.Revoke(spec => spec.IsServerTracked && spec.Topic == previous, OtherTopic, includesServerTracking: true)
        );
        return client.Session.WhenSettledAsync();
    }

    private async Task<UserEventSubscriber?> TrackInAsync(string topic)
    {
        if (client.Caller.UserId is null && !client.Session.Requester.IsAnonymous)
            log.NotListed("NoUserId", topic, "The user has no id. Add a NameIdentifier claim, or set the option UseUserId.");

        var events = (UserEventSubscriber?)
            await client.Presences.TrackUserAsync(topic, options.HasCallbacks ? Subscribe : null).ConfigureAwait(false);

        // Wait, so that no change falls between a list that the hub's OnConnectedAsync sends and the first event.
        await (events?.Started.WaitAsync(client.Aborted) ?? Task.CompletedTask).ConfigureAwait(false);
        return events;

        UserEventSubscriber Subscribe(TopicFeed feed) => new(feed, client, services, options, log);
    }

    private sealed record Attempt(Outcome Outcome, UserEventSubscriber? Events = null);
}
