using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Lets a backend, or a user that the authorizer permits, publish a message to all listeners of a topic.</summary>
internal static class MessageEndpoints
{
    public static async Task<NoContent> PublishAsync(PathName topic, string? name, string? sender, ApiRequest request)
    {
        request.Tracker.Settings.CheckTopic(topic.Value);
        var limit = new BodyLimit("message", request.Tracker.Settings.MessageBytesMax, "presence.messages.size");
        var limiter = await request.FindRateLimiterAsync().ConfigureAwait(false);
        var payload = await UploadAsync(request.Context, limit, limiter).ConfigureAwait(false);

        // Authorize after the upload. Otherwise a caller could prolong it, and send after a ban or after its token has expired.
        var message = await request.CheckSendAsync(new TopicMessage(topic.Value, name ?? "message", payload, sender)).ConfigureAwait(false);

        // The authorizer may have saved the message, so it is published even if the caller has disconnected.
        await request.Tracker.PublishAsync(message, request.Policy.StampsMessages ? default : request.Aborted).ConfigureAwait(false);
        return TypedResults.NoContent();
    }

    /// <summary>Reads a request's body, and counts it as one message against the rate limits.</summary>
    /// <exception cref="LimitExceededException">The body is too large, or the sender is over its limit.</exception>
    public static async Task<byte[]> UploadAsync(HttpContext context, BodyLimit limit, MessageRateLimiter? limiter)
    {
        limiter?.TakeMessage();
        limiter?.BeginUpload();
        try
        {
            var body = await RequestBody.ReadTextAsync(context, limit).ConfigureAwait(false);
            limiter?.TakeBytes(body.Length);
            return body;
        }
        finally
        {
            limiter?.EndUpload();
        }
    }
}
