using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Gives each connection that an application's hub accepts a <see cref="TrackedConnection"/>. Rejects the connection of a user who is
/// banned from all topics. Thread-safe.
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
    private readonly UserTrackingOptions _options = options.Get(OptionsName);
    private readonly UserTrackingLog _log = new(logger, typeof(THub).Name, tracker.SystemClock);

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

        var tracked = new TrackedConnection(client, _options, services, _log);
        var startCallbacks = _options.TrackAfterConnected ? null : await tracked.TrackAsync().ConfigureAwait(false);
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
        startCallbacks ??= await tracked.TrackAsync().ConfigureAwait(false);
        startCallbacks();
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
}
