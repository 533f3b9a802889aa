using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Http.Endpoints;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Streams;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Serves Supabase's broadcasts over HTTP. For each one, a temporary session does what a socket would do: it joins the channel and sends.
/// So the same access rules apply.
/// </summary>
internal static class BroadcastEndpoint
{
    private static readonly Refusal NotJson = Refusal.Invalid(
        "The Content-Type must be application/json. Binary payloads are not supported: send the bytes in Base64, for example."
    );

    private static readonly Refusal ForeignOrigin = new(
        PresenceErrorCode.Forbidden,
        "Cross-origin requests from this site are not allowed. Add the origin to WebSocketOptions.AllowedOrigins."
    );

    public static Task SendBatchAsync(HttpContext context) => HandleAsync(context, HttpBroadcast.BatchLimit, HttpBroadcast.ReadBatch);

    public static Task SendOneAsync(HttpContext context) =>
        HandleAsync(context, HttpBroadcast.Limit, body => [HttpBroadcast.ReadOne(context, body)]);

    private static async Task HandleAsync(HttpContext context, BodyLimit limit, Func<byte[], HttpBroadcast[]> read)
    {
        var request = new ApiRequest(context);
        var (sent, room) = (0, (string?)null);
        SocketUser? user = null;
        try
        {
            CheckOrigin(context);
            user = await AuthenticateAsync(context).ConfigureAwait(false);
            request.WaitingForPeers?.Throw();
            var limiter = user.Credentials.IsBackend ? null : request.Sessions.Senders.LimiterOf(user.Caller, context);
            foreach (var broadcast in read(await MessageEndpoints.UploadAsync(context, limit, limiter).ConfigureAwait(false)))
            {
                // The upload has counted the first one. It may also have outlasted the token.
                room = broadcast.Room;
                if (sent > 0)
                    limiter?.TakeMessage();
                Credentials.Check(context, out _)?.Throw();
                await SendAsync(request, user, broadcast).ConfigureAwait(false);
                sent++;
            }

            context.Response.StatusCode = StatusCodes.Status202Accepted;
        }
        catch (Exception failure) when (Problems.IsReportable(failure))
        {
            var refusal = failure is PresenceException known ? Refusal.Of(known) : null;
            if (refusal is not null)
                request.Sessions.Rejections.Refused(context, refusal = user?.Explain(refusal) ?? refusal, room);

            // supabase-js takes the text of its error from the member "message".
            var problem = Problems.From(refusal?.ToException() ?? failure, context.Response);
            await problem.With("message", problem.ProblemDetails.Detail!).With("sent", sent).ExecuteAsync(context).ConfigureAwait(false);
        }
    }

    // A browser attaches the user's cookies to a form that another site posts. It sends JSON to another site only if CORS allows that.
    private static void CheckOrigin(HttpContext context)
    {
        var allowed = context.RequestServices.GetRequiredService<IOptions<WebSocketOptions>>().Value.AllowedOrigins;
        var origin = context.Request.Headers.Origin.ToString();
        if (origin.Length > 0 && allowed.Count > 0 && !allowed.Contains("*") && !allowed.Contains(origin, StringComparer.OrdinalIgnoreCase))
            ForeignOrigin.Throw();
        if (!context.Request.HasJsonContentType())
            NotJson.Throw();
    }

    private static async Task<SocketUser> AuthenticateAsync(HttpContext context)
    {
        Credentials.Check(context, out var credentials)?.Throw();
        var user = new SocketUser(context, credentials);

        // As on a socket, a valid token replaces the request's identity. For any other token, this records why, for the error message.
        if (ApiKey.BearerOf(context.Request) is { } token)
            await user.SignInAsync(token, _ => Task.CompletedTask, context.RequestAborted).ConfigureAwait(false);
        return user;
    }

    private static async Task SendAsync(ApiRequest request, SocketUser user, HttpBroadcast broadcast)
    {
        var (room, name, payload) = broadcast;
        var key = user.Caller.UserId ?? Guid.NewGuid().ToString();
        request.Tracker.Settings.CheckTopic(room);
        using var session = new StreamClient(request, user.Caller, user.Credentials).Session;
        session.Identify();
        var channel = new SubscriptionSpec(room)
        {
            Messages = new FeedSource { NeedsListAccess = true, PublishOnlyKey = key },
        };
        await session.CallAsync(SlotId.OfTopic(room), new SubscribeCall(channel)).ConfigureAwait(false);
        await new MessageSend(session, room, name, payload, key).RunAsync().ConfigureAwait(false);
    }
}
