using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Lists (tracks) each connection of an application's hub in a topic, under its user id, and starts the <see cref="UserEventSubscriber"/>
/// that runs the application's callbacks for it, such as <c>OnUserOnline</c>. The hub has other jobs too, so a connection that cannot be
/// listed stays open, unless the user is banned from all topics or this node cannot recover. Thread-safe.
/// </summary>
internal sealed class UserTrackingFilter<THub>(
    Tracker tracker,
    HubConnections connections,
    IOptionsMonitor<UserTrackingOptions> options,
    IServiceProvider services,
    ILogger<UserTrackingFilter<THub>> logger
) : IHubFilter
    where THub : Hub
{
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromSeconds(30);

    private readonly UserTrackingOptions _options = options.Get(OptionsName);
    private readonly UserTrackingLog _log = new(logger, typeof(THub).Name, tracker.SystemClock);

    private enum Outcome
    {
        Done, // Nothing more to try: tracked, no topic, rejected for good, or disconnected.
        Retry, // A temporary failure. Track again after a delay.
        Reconnect, // This node cannot recover. Abort the connection, so that the client can reach another node.
    }

    public static string OptionsName => typeof(THub).FullName!;

    public async Task OnConnectedAsync(HubLifetimeContext context, Func<HubLifetimeContext, Task> next)
    {
        if (context.Hub is not THub)
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        var client = connections.OfAnyProtocol(context.Context);
        if (
            client.Caller.UserId is { } userId
            && Bans.IsBannedEverywhere(tracker, userId)
            && Bans.RefusalOf(tracker, _options.Topic, userId) is { } ban
        )
        {
            client.Session.OnRefused(ban, topic: null);
            throw ban.ToHubException();
        }

        var attempt = _options.TrackAfterConnected ? null : await TryTrackAsync(client).ConfigureAwait(false);
        try
        {
            await next(context).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not OperationCanceledException || !client.IsClosed)
        {
            await RemoveRejectedAsync(client).ConfigureAwait(false);
            throw;
        }

        if (IsAbortedByHub(context.Context))
        {
            await RemoveRejectedAsync(client).ConfigureAwait(false);
            return;
        }

        // The callbacks start only now, so that a client that the hub rejects receives nothing.
        attempt ??= await TryTrackAsync(client).ConfigureAwait(false);
        tracker.Background.Observe(nameof(UserTrackingFilter<>), Task.Run(() => RetryAndRunCallbacksAsync(client, attempt)));
    }

    // Whether the hub rejected the client with Abort. A close requested of the transport aborts too, but that client should reconnect.
    private static bool IsAbortedByHub(HubCallerContext connection) =>
        ClientActivity.Current is { IsAbortedByServer: true }
        && connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested.IsCancellationRequested != true;

    // Removes the presence at once. After a disconnect it would stay for a grace period, so a rejected user who retries would stay online.
    private static Task RemoveRejectedAsync(HubClient client)
    {
        var rejected = new Refusal(PresenceErrorCode.Disconnected, "The hub has rejected the connection.");
        client.Session.Driver.Apply(core => core.Revoke(_ => true, rejected, includesServerTracking: true));
        return client.Session.WhenSettledAsync();
    }

    private async Task RetryAndRunCallbacksAsync(HubClient client, Attempt attempt)
    {
        for (var delay = RetryDelayMin; attempt.Outcome != Outcome.Done; delay = 2 * delay < RetryDelayMax ? 2 * delay : RetryDelayMax)
        {
            // A reconnect waits too, because SignalR's automatic reconnect retries at once, and may come back to this node.
            var jittered = delay * (1 + Random.Shared.NextDouble());
            await Task.Delay(jittered, tracker.SystemClock, client.Aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (client.IsClosed)
                return;

            if (attempt.Outcome != Outcome.Retry)
            {
                client.Abort();
                return;
            }

            attempt = await TryTrackAsync(client).ConfigureAwait(false);
        }

        await (attempt.Events?.RunCallbacksAsync() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task<Attempt> TryTrackAsync(HubClient client)
    {
        using var trace = CallbackTraces.StartUnlessInCall("presence.authorize");
        string? topic = null;
        try
        {
            topic = _options.TopicSelector is { } select ? select(client.Caller) : _options.Topic;
            return new(Outcome.Done, topic is null ? null : await TrackAsync(client, topic).ConfigureAwait(false));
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
            client.Session.OnRefused(Refusal.Of(failure), topic);
            _log.NotListed($"{failure.Code}", topic ?? "", failure.Message);
            var isTransient = failure.Code is PresenceErrorCode.Unavailable or PresenceErrorCode.Overloaded or PresenceErrorCode.Timeout;
            return new(isTransient ? Outcome.Retry : Outcome.Done);
        }
        catch (Exception failure)
        {
            _log.AuthorizerFailed(failure);
            return new(Outcome.Retry);
        }
    }

    private async Task<UserEventSubscriber?> TrackAsync(HubClient client, string topic)
    {
        if (client.Caller.UserId is null && !client.Session.Requester.IsAnonymous)
        {
            _log.NotListed("NoUserId", topic, "The user has no id. Add a NameIdentifier claim, or set the option UseUserId.");
        }

        var events = (UserEventSubscriber?)
            await client.Presences.TrackUserAsync(topic, _options.HasCallbacks ? Subscribe : null).ConfigureAwait(false);

        // Wait, so that no change falls between a list that the hub's OnConnectedAsync sends and the first event.
        await (events?.Started.WaitAsync(client.Aborted) ?? Task.CompletedTask).ConfigureAwait(false);
        return events;

        UserEventSubscriber Subscribe(TopicFeed feed) => new(feed, client, services, _options, _log);
    }

    private sealed record Attempt(Outcome Outcome, UserEventSubscriber? Events = null);
}
