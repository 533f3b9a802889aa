using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Http;

/// <summary>Lets a backend, or a user that the authorizer permits, publish a message to all listeners of a topic.</summary>
internal static class MessageEndpoints
{
    public static async Task<NoContent> PublishAsync(PathName topic, string? name, string? sender, ApiRequest request)
    {
        request.Tracker.Settings.CheckTopic(topic.Value);
        var kind = name ?? "message";
        var limiter = request.FindRateLimiter();
        limiter?.TakeMessage();
        byte[] payload;
        limiter?.BeginUpload();
        try
        {
            var limit = new BodyLimit("message", request.Tracker.Settings.MessageBytesMax, "presence.messages.size");
            payload = await RequestBody.ReadTextAsync(request.Context, limit).ConfigureAwait(false);
        }
        finally
        {
            limiter?.EndUpload();
        }

        // Authorize after the upload. Otherwise a caller could prolong it, and send after a ban or after its token has expired.
        limiter?.TakeBytes(payload.Length);
        var authorizedSender = await request.CheckSendAsync(topic.Value, kind, sender).ConfigureAwait(false);
        var message = new TopicMessage(topic.Value, kind, payload, authorizedSender);
        await request.Tracker.PublishAsync(message, request.Aborted).ConfigureAwait(false);
        return TypedResults.NoContent();
    }
}
