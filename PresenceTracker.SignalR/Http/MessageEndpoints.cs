using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Http;

/// <summary>Lets a backend, or a user that the authorizer permits, publish a message to all listeners of a topic.</summary>
internal static class MessageEndpoints
{
    public static void MapMessages(this IEndpointRouteBuilder api) =>
        api.MapPost("topics/{topic}/messages", PublishAsync)
            .WithName("PublishMessage")
            .WithMetadata(OverridableRoutes.Metadata)
            .WithSummary("Sends a message to the topic's listeners on every node. The body is any JSON value.")
            .Accepts<object>("application/json", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge)
            .ProducesProblem(StatusCodes.Status429TooManyRequests);

    private static async Task<NoContent> PublishAsync(
        PathName topic,
        string? name,
        string? sender,
        Tracker tracker,
        HttpAccess access,
        HttpContext context
    )
    {
        tracker.Settings.CheckTopic(topic.Value);
        var kind = name ?? "message";
        var limiter = access.LimiterOf(context);
        limiter?.TakeMessage();
        byte[] payload;
        limiter?.BeginUpload();
        try
        {
            var limit = new BodyLimit("message", tracker.Settings.MessageBytesMax, "presence.messages.size");
            payload = await RequestBody.ReadTextAsync(context, limit).ConfigureAwait(false);
        }
        finally
        {
            limiter?.EndUpload();
        }

        // Authorize after the upload. Otherwise a caller could prolong it, and send after a ban or after its token has expired.
        limiter?.TakeBytes(payload.Length);
        var authorizedSender = await access.CheckSendAsync(context, topic.Value, kind, sender).ConfigureAwait(false);
        var message = new TopicMessage(topic.Value, kind, payload, authorizedSender);
        await tracker.PublishAsync(message, context.RequestAborted).ConfigureAwait(false);
        return TypedResults.NoContent();
    }
}
