using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions.Inspection;
using PresenceTracker.SignalR.Socket;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the socket for Phoenix Channels and Supabase Realtime clients.</summary>
public static class PresenceSocketEndpointRouteBuilderExtensions
{
    private const string Subprotocol = "phoenix";
    private const string WebSocketPath = "/websocket";
    private const string LongPollPath = "/longpoll";

    private static readonly Refusal NoWebSocket = Refusal.Invalid(
        "This endpoint expects a WebSocket request from a Phoenix Channels client."
    );

    /// <summary>
    /// Serves presence and messages to Phoenix Channels clients (<c>new Socket("/socket")</c>) and, on topics that start with
    /// <c>realtime:</c>, to Supabase Realtime clients, which expect the path <c>/realtime/v1/websocket</c>. Presences live as long as the
    /// connection. The <see cref="IPresenceAuthorizer"/> and the <see cref="PresenceHubOptions"/> apply as they do for hubs.
    /// </summary>
    /// <remarks>
    /// <para>A cookie opens a connection only from the application's origin, or from one that its CORS policy allows.</para>
    /// </remarks>
    /// <param name="pattern">If it ends with <c>/websocket</c>, long polling is also mapped, at <c>/longpoll</c> next to it.</param>
    /// <exception cref="InvalidOperationException"><c>AddSignalR().AddPresence()</c> has not been called.</exception>
    public static IEndpointConventionBuilder MapPresenceSocket(this IEndpointRouteBuilder endpoints, string pattern = "/socket/websocket")
    {
        RequireServices(endpoints);

        // One group, so that conventions such as authorization apply to both WebSockets and long polling.
        var group = endpoints.MapGroup("").WithMetadata(new ConnectionEndpointAttribute(), new ClientEndpointAttribute());
        var accept = PresenceWebSocketFeature.Wrap(AcceptAsync, endpoints.ServiceProvider, LimitedWebSocket.LiftAfterMax);

        // Map all HTTP methods: over HTTP/2, which browsers use with TLS, a WebSocket starts with CONNECT instead of GET.
        DirectUpgrade.EnableFor(group.Map(pattern, accept)).WithDisplayName("Presence socket").ExcludeFromDescription();
        if (pattern.EndsWith(WebSocketPath, StringComparison.Ordinal))
        {
            var polling = new LongPollEndpoint(endpoints.ServiceProvider);
            group
                .MapMethods(pattern[..^WebSocketPath.Length] + LongPollPath, [HttpMethods.Get, HttpMethods.Post], polling.HandleAsync)
                .WithDisplayName("Presence socket by polling")
                .WithMetadata(polling)
                .ExcludeFromDescription();
        }

        return OriginCheck.Guard(group);
    }

    /// <summary>
    /// Accepts the broadcasts that Supabase clients send over HTTP: with <c>httpSend</c>, and with <c>send</c> while their channel is not
    /// joined. Tokens, bans, the <see cref="IPresenceAuthorizer"/> and <c>WebSocketOptions.AllowedOrigins</c> apply as on the socket. Rate
    /// limits apply to each user or, for anonymous callers, to each IP address.
    /// </summary>
    /// <remarks>Give it the same conventions as the socket, such as filters or <c>RequirePresenceApiKey</c>.</remarks>
    /// <param name="pattern">The path of the socket, with <c>/api/broadcast</c> in place of <c>/websocket</c>.</param>
    /// <exception cref="InvalidOperationException"><c>AddSignalR().AddPresence()</c> has not been called.</exception>
    public static IEndpointConventionBuilder MapPresenceBroadcast(
        this IEndpointRouteBuilder endpoints,
        string pattern = "/realtime/v1/api/broadcast"
    )
    {
        RequireServices(endpoints);
        var group = endpoints.MapGroup(pattern).WithMetadata(new ClientEndpointAttribute()).ExcludeFromDescription();
        group.MapPost("", BroadcastEndpoint.SendBatchAsync).WithDisplayName("Presence broadcasts");
        group.MapPost("{topic}/events/{event}", BroadcastEndpoint.SendOneAsync).WithDisplayName("Presence broadcast");
        return OriginCheck.Guard(group);
    }

    private static void RequireServices(IEndpointRouteBuilder endpoints, [CallerMemberName] string caller = "")
    {
        endpoints.Require<TopicFeeds>("AddSignalR().AddPresence()", caller);
        endpoints.Require<Tracker>("AddSignalR().AddPresence()", caller);
        PresenceEndpoints.Of(endpoints.ServiceProvider).HasUsersOutsideHubs = true;
    }

    private static Task AcceptAsync(HttpContext context)
    {
        if (!context.WebSockets.IsWebSocketRequest)
            return NoWebSocket.ToProblem(context.Response).ExecuteAsync(context);

        // Phoenix rejects an unknown version with 403 too.
        return SocketVersions.Of(context.Request.Query["vsn"]) is { } version
            ? ServeAsync(context, version)
            : SocketVersions.Unsupported.ToProblem(context.Response, StatusCodes.Status403Forbidden).ExecuteAsync(context);
    }

    private static async Task ServeAsync(HttpContext context, SocketVersion version)
    {
        var services = context.RequestServices;
        if (await services.GetRequiredService<ConnectionGate>().AdmitAsync(context.RequestAborted).ConfigureAwait(false) is { } rejected)
        {
            // Reject before the upgrade: Phoenix clients back off after a failed attempt, but reset their backoff once a socket opens.
            await rejected.ToProblem(context.Response).ExecuteAsync(context).ConfigureAwait(false);
            return;
        }

        if (Credentials.Check(context, out var credentials) is { } unauthenticated)
        {
            await RejectionLog.RejectAsync(context, unauthenticated).ConfigureAwait(false);
            return;
        }

        var subprotocol = context.WebSockets.WebSocketRequestedProtocols.Contains(Subprotocol, StringComparer.Ordinal) ? Subprotocol : null;
        using var socket = await context.WebSockets.AcceptWebSocketAsync(subprotocol).ConfigureAwait(false);
        using var connection = new SocketConnection(socket, version, ApplicationClock.Of(services));
        var user = new SocketUser(context, credentials);
        await SocketSession.RunAsync(services, connection, user, context.RequestAborted).ConfigureAwait(false);
    }
}
