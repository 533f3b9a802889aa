using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.SignalR.Http;

/// <summary>Streams the presence changes of many topics to backends.</summary>
internal static class EventEndpoint
{
    public static void MapEvents(this IEndpointRouteBuilder api) =>
        api.MapGet("events", GetAsync)
            .WithName("WatchTopics")
            .WithMetadata(OverridableRoutes.Metadata)
            .WithSummary(
                "Streams the presences of all topics that start with 'prefix' as server-sent events. Sends a 'present' event for each "
                    + "current presence, then one 'synced' event, then 'joined', 'updated' and 'left' events as presences change."
            )
            .Produces<string>(StatusCodes.Status200OK, EventStream.ContentType)
            .ProducesProblem(StatusCodes.Status401Unauthorized);

    private static async Task<IResult> GetAsync(
        string? prefix,
        Tracker tracker,
        EventStreamSlots slots,
        HttpAccess access,
        ConnectionGate gate,
        SessionRegistry sessions,
        HttpContext context
    )
    {
        if (await access.NeedsApiKeyForTopicNamesAsync(context).ConfigureAwait(false))
        {
            return Problems.Unauthorized(context.Response);
        }

        var accessCache = new ListAccessCache(sessions.AuthorizerResults);
        context.Response.RegisterForDispose(accessCache);
        var client = access.OpenStream(context);

        // Respond with 200 and a retry delay, because an EventSource never reconnects after an error status.
        if (tracker.WhyNotReady is { } why)
            return new EventStreamRetry(Refusal.NotReady with { Message = why });
        await access.CheckCallerAsync(context).ConfigureAwait(false);
        if (await gate.AdmitAsync(context.RequestAborted).ConfigureAwait(false) is { } rejected)
            return new EventStreamRetry(rejected);

        var source = ClusterEventStream.SourceOf(client.Session, accessCache);
        return await client.TrySubscribeAsync(topic: null, source).ConfigureAwait(false)
            ?? await slots.OpenAsync(SubscribeAsync).ConfigureAwait(false);

        async Task<IResult> SubscribeAsync()
        {
            var events = await tracker.SubscribeEventsAsync(prefix ?? "", context.RequestAborted).ConfigureAwait(false);
            return new ClusterEventStream(events, client, accessCache, slots);
        }
    }
}
