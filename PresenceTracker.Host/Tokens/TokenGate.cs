using Microsoft.AspNetCore.Authentication;
using PresenceTracker.Host.Http;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Http.Streams;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Host.Tokens;

/// <summary>What an endpoint needs when user tokens are enabled. Backends: the API key. Users: a token or the API key.</summary>
internal enum EndpointAccess
{
    Backends,
    Users,

    /// <summary>The endpoint returns no data, or checks credentials itself.</summary>
    Anyone,
}

/// <summary>
/// Rejects requests without the credentials that their endpoint needs: the API key, unless its metadata or its name says otherwise.
/// </summary>
internal sealed class TokenGate(RequestDelegate next, HostSettings settings)
{
    private const string EventStreamName = "WatchTopic";
    private const string NeedsApiKey = "This request requires the API key. Send the header \"Authorization: Bearer KEY\".";
    private const string HasNoApiKey =
        "This request requires an API key, but the server has none. Start it with --api-key or PRESENCE_API_KEY.";
    private const string NeedsCredential =
        "This request requires a user token or the API key, as \"Authorization: Bearer ...\" or as the query parameter access_token.";

    // The HTTP endpoints that ask the authorizer about one topic. /api/keys and /api/events would reveal the names of topics.
    private static readonly string[] ReadEndpointNames = ["ListPresences", "CountPresences", EventStreamName];
    private static readonly string[] UserEndpointNames = [.. ReadEndpointNames, "PublishMessage"];

    public static EndpointAccess AccessOf(HttpContext context) =>
        context.GetEndpoint() switch
        {
            { } endpoint when endpoint.Metadata.OfType<EndpointAccess>().ToList() is [.., var access] => access,
            _ when UserEndpointNames.Contains(EndpointNameOf(context)) => EndpointAccess.Users,
            _ => EndpointAccess.Backends,
        };

    public async Task InvokeAsync(HttpContext context)
    {
        // The admin page would answer a 401 by asking for the key.
        if (settings.ApiKey is null && new ApiRequest(context).IsAdminPage)
        {
            await HostProblems.Of(StatusCodes.Status403Forbidden, PresenceErrorCode.Forbidden, HasNoApiKey).ExecuteAsync(context);
            return;
        }

        var access = AccessOf(context);
        var isPolling = access == EndpointAccess.Users && context.Request.Path.StartsWithSegments("/socket/longpoll");
        if (
            context.GetEndpoint() is null
            || access == EndpointAccess.Anyone
            || HostAuthorizer.IsBackend(context.User)
            || (access == EndpointAccess.Users && context.User.Identity?.IsAuthenticated == true)
            // The access policy rejects an anonymous caller in every other topic.
            || (settings.PublicTopics.Count > 0 && IsAnonymousRead(context))
            // phoenix.js does not send its authToken with every request. The endpoint checks the session's own token.
            || (isPolling && LongPollEndpoint.NamesSession(context.Request))
        )
        {
            await next(context);
            return;
        }

        var rejected = access == EndpointAccess.Users ? (await context.AuthenticateAsync()).Failure as TokenRejectedException : null;
        if (rejected is { IsTemporary: true })
        {
            await RespondNotReadyAsync(context, Refusal.Of(rejected), isPolling);
            return;
        }

        var code = rejected?.Code ?? PresenceErrorCode.Unauthenticated;
        var reason = rejected?.Message ?? (access == EndpointAccess.Users ? NeedsCredential : NeedsApiKey);
        if (isPolling)
        {
            // phoenix.js reads the status from the body.
            await context.Response.WriteAsJsonAsync(new PollRejection(StatusCodes.Status403Forbidden, reason, code.ToString()));
            return;
        }

        context.Response.Headers.WWWAuthenticate = rejected is null ? "Bearer" : "Bearer error=\"invalid_token\"";
        await HostProblems.Of(StatusCodes.Status401Unauthorized, code, reason).ExecuteAsync(context);
    }

    private static bool IsAnonymousRead(HttpContext context) =>
        ReadEndpointNames.Contains(EndpointNameOf(context)) && !RequestCredentials.Of(context.Request).Any();

    private static string? EndpointNameOf(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<IEndpointNameMetadata>()?.EndpointName;

    // Each kind of client gets the response after which it retries.
    private static Task RespondNotReadyAsync(HttpContext context, Refusal reason, bool isPolling) =>
        isPolling ? LongPollEndpoint.AskToReconnectAsync(context.Response, reason)
        : EndpointNameOf(context) == EventStreamName ? new EventStreamRetry(reason).ExecuteAsync(context)
        : reason.ToProblem(context.Response).ExecuteAsync(context);

    private sealed record PollRejection(int Status, string Reason, string Code);
}
