using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Admission;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Tokens;
using PresenceTracker.SignalR.Socket;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the presence hub.</summary>
public static class PresenceHubEndpointRouteBuilderExtensions
{
    private static readonly EndpointGuard ApiKeyGuard = new(CheckApiKeyAsync);

    /// <summary>Maps <see cref="PresenceHub"/>. Use <c>MapHub</c> for a hub that derives from it.</summary>
    public static HubEndpointConventionBuilder MapPresenceHub(this IEndpointRouteBuilder endpoints, string pattern = "/hubs/presence") =>
        MapPresenceHub(endpoints, pattern, _ => { });

    /// <summary>Maps <see cref="PresenceHub"/> with connection options.</summary>
    /// <param name="configure">
    /// For example <c>options => options.AllowStatefulReconnects = true</c>. While such a connection has no socket, its presences stay
    /// listed for the leave grace. They are listed again when it resumes.
    /// </param>
    public static HubEndpointConventionBuilder MapPresenceHub(
        this IEndpointRouteBuilder endpoints,
        string pattern,
        Action<HttpConnectionDispatcherOptions> configure
    )
    {
        endpoints.LogIfMissing<HubPresence>("AddSignalR().AddPresence()");
        var presence = endpoints.ServiceProvider.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        var usesAzure = AzureSignalRGuards.IsServiceInUse(endpoints.ServiceProvider);
        RenewableEndpoint? renewable = null;
        var liftLimitAfter = LimitedWebSocket.LiftAfterMax;
        var hub = endpoints.MapHub<PresenceHub>(pattern, options =>
        {
            // The session enforces the expiry, because SignalR's timer knows nothing of renewals. With Azure, only SignalR sees the token.
            options.CloseOnAuthenticationExpiration = presence.CloseOnAuthenticationExpiration && usesAzure;
            configure?.Invoke(options);
            liftLimitAfter = LimitedWebSocket.LiftDelayFor(options.TransportSendTimeout);
            renewable = usesAzure || options.CloseOnAuthenticationExpiration ? null : new(options);
        });
        if (renewable is not null && endpoints.ServiceProvider.GetService<SignalRInternals>() is { CanSetUser: true })
            hub.WithMetadata(renewable);

        // HubAdmission wraps other hubs, but here the WebSocket middleware must run after DirectUpgrade.
        hub.WithMetadata(PresenceWebSocketFeature.Metadata);
        hub.Add(endpoint =>
            endpoint.RequestDelegate = PresenceWebSocketFeature.Wrap(endpoint.RequestDelegate!, endpoints.ServiceProvider, liftLimitAfter)
        );
        return DirectUpgrade.EnableFor(hub);
    }

    /// <summary>
    /// Requires <see cref="PresenceApiOptions.ApiKey"/> to connect. Clients send it as <c>Authorization: Bearer KEY</c>, as
    /// <c>access_token</c> or <c>apikey</c> in the query, or as the <c>authToken</c> of phoenix.js.
    /// </summary>
    /// <remarks>Use it for endpoints whose clients are backends. Identify users with your application's authentication instead.</remarks>
    public static TBuilder RequirePresenceApiKey<TBuilder>(this TBuilder hub)
        where TBuilder : IEndpointConventionBuilder
    {
        hub.Add(ApiKeyGuard.AddTo);
        return hub.WithMetadata(new BackendEndpoint());
    }

    private static Task CheckApiKeyAsync(HttpContext context, RequestDelegate next)
    {
        var options = context.RequestServices.GetRequiredService<IOptions<PresenceApiOptions>>().Value;
        var mayOmitKey = options.ApiKey is null && BackendAccess.MayOmitKey(context.RequestServices, context.GetEndpoint());
        if (mayOmitKey || ApiKey.IsInRequest(context.Request, options))
        {
            return next(context);
        }

        var refusal = new Refusal(
            PresenceErrorCode.Unauthenticated,
            "This endpoint requires the API key, as \"Authorization: Bearer KEY\" or as the query parameter access_token."
        );

        // phoenix.js sends its authToken with polls but not with POST requests, so the token of an open session is accepted instead.
        if (context.GetEndpoint()?.Metadata.GetMetadata<LongPollEndpoint>() is { } polling)
        {
            return polling.BelongsToOpenSession(context.Request) ? next(context) : LongPollEndpoint.ForbidAsync(context.Response, refusal);
        }

        return refusal.ToProblem(context.Response).ExecuteAsync(context);
    }
}
