using PresenceTracker.SignalR.Http.Streams;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Streams the presence changes of many topics to backends.</summary>
internal static class EventEndpoint
{
    public static async Task<IResult> GetAsync(string? prefix, ApiRequest request)
    {
        if (await request.NeedsApiKeyForTopicNamesAsync().ConfigureAwait(false))
        {
            return Problems.Unauthorized(request.Context.Response);
        }

        var accessCache = new ListAccessCache(request.Sessions.AuthorizerResults);
        request.Context.Response.RegisterForDispose(accessCache);
        var client = request.OpenStream();

        // Respond with 200 and a retry delay, because an EventSource never reconnects after an error status.
        if (request.WhyNotReady is { } why)
            return new EventStreamRetry(Refusal.NotReady with { Message = why });
        await request.CheckCallerAsync().ConfigureAwait(false);
        if (await request.Gate.AdmitAsync(request.Aborted).ConfigureAwait(false) is { } rejected)
            return new EventStreamRetry(rejected);

        var source = ClusterEventStream.SourceOf(client.Session, accessCache);
        return await client.OpenAsync(topic: null, source, SubscribeAsync).ConfigureAwait(false);

        async Task<IResult> SubscribeAsync()
        {
            var events = await request.Tracker.SubscribeEventsAsync(prefix ?? "", request.Aborted).ConfigureAwait(false);
            return new ClusterEventStream(events, client, accessCache);
        }
    }
}
