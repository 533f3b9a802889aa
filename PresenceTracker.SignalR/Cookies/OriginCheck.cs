using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Accepts a user who comes from <see cref="BrowserCredentials"/> only from the application's origin, or from one that it allows. A browser
/// also attaches them to the WebSockets and form posts of other origins, without asking the server first. Thread-safe.
/// </summary>
internal sealed partial class OriginCheck(
    Tracker tracker,
    RecentActivity recent,
    IOptions<PresenceHubOptions> options,
    IOptions<WebSocketOptions> sockets,
    ILogger<OriginCheck> logger
)
{
    public static readonly Refusal Foreign = new(
        PresenceErrorCode.Forbidden,
        "The application's CORS policy does not allow credentials from this page's origin."
    );

    private readonly LogThrottle _throttle = new(tracker.SystemClock) { Interval = TimeSpan.FromMinutes(1) };

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<RecentActivity>();
        services.TryAddSingleton<OriginCheck>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, MiddlewareProbe>());
    }

    /// <summary>Makes the endpoints respond with 403 to a browser's credentials from another origin.</summary>
    public static TBuilder Guard<TBuilder>(TBuilder endpoints)
        where TBuilder : IEndpointConventionBuilder
    {
        endpoints.Add(endpoint => endpoint.RequestDelegate = Wrap(endpoint.RequestDelegate!));
        return endpoints;
    }

    // An async method would stay in memory for as long as a WebSocket is open, so only a request that needs the check gets one.
    public static RequestDelegate Wrap(RequestDelegate next) =>
        context => BrowserCredentials.MayHaveAuthenticated(context) ? GuardAsync(context, next) : next(context);

    /// <summary>For an endpoint that is not ours, whose user must stay as it is.</summary>
    public static ValueTask<bool> IsAllowedAsync(HttpContext context) =>
        BrowserCredentials.MayHaveAuthenticated(context)
            ? context.RequestServices.GetRequiredService<OriginCheck>().CheckAsync(context, mayReplaceUser: false)
            : new(true);

    private static async Task GuardAsync(HttpContext context, RequestDelegate next)
    {
        var check = context.RequestServices.GetRequiredService<OriginCheck>();
        var isAllowed = await check.CheckAsync(context, mayReplaceUser: true).ConfigureAwait(false);
        if (!isAllowed)
            check.Report(context.Request);
        await (isAllowed ? next(context) : RejectionLog.RejectAsync(context, Foreign)).ConfigureAwait(false);
    }

    // A scheme can read its token from a cookie, and any page can add a token that the scheme ignores. So only the scheme can tell.
    private static async Task<bool> HasOwnTokenAsync(HttpContext context, bool mayReplaceUser)
    {
        var feature = context.Features.Get<IAuthenticateResultFeature>();
        if (feature?.AuthenticateResult?.Principal is not { } user || context.GetEndpoint() is not { } endpoint)
            return false;

        var (token, isAuthorized) = await BrowserCredentials
            .AskWithoutAsync(context, copy => EndpointPolicy.EvaluateAsync(copy, endpoint))
            .ConfigureAwait(false);
        if (!token.Succeeded)
            return false;

        var options = context.RequestServices.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        var (tokenId, userId) = (options.UserIdOf(token.Principal), options.UserIdOf(user));
        var (tokenClaims, userClaims) = (new ClaimSet(token.Principal), new ClaimSet(user));
        var signIn = CookieSignIn.Of(context);
        var hasOnlyToken = signIn is null && token.Principal.Identities.Count() >= user.Identities.Count();

        // Two missing IDs do not show that the user is the same.
        var hasSameNames = tokenId == userId && token.Principal.Identity?.Name == user.Identity?.Name;
        var isSameUser = userId is null ? tokenClaims.Equals(userClaims) : hasSameNames;
        if (hasOnlyToken && isSameUser)
            return true;
        if (!isAuthorized || !mayReplaceUser)
            return false;

        // A scheme that prefers a token in a cookie falls back to the page's token in the copy.
        var isFromOtherToken = hasOnlyToken && tokenId != userId && !userClaims.Contains(tokenClaims);

        // A client must not shed a restriction that middleware has added, by sending some cookie and a foreign origin.
        if (!isFromOtherToken && !user.Identities.All(IsFromCredentials))
            return false;

        // The page can have the token of another user than the browser's, or one with fewer rights.
        context.User = token.Principal;
        feature.AuthenticateResult = token;
        context.Features.Set<CookieSignIn>(null);
        return true;

        bool IsFromCredentials(ClaimsIdentity identity) =>
            BrowserCredentials.IsFromHttpOrCertificate(identity) || (identity.Claims.Any() && identity.Claims.All(IsInTokenOrCookie));

        bool IsInTokenOrCookie(Claim claim) => tokenClaims.Contains(claim) || signIn?.Claims.Contains(claim) == true;
    }

    private async ValueTask<bool> CheckAsync(HttpContext context, bool mayReplaceUser)
    {
        var request = context.Request;
        var signIn = CookieSignIn.Of(context);
        var caller = signIn?.Id ?? options.Value.UserIdOf(context.User);
        if (caller is not null)
            recent.NoteOrigin(caller, request);

        if (RequestOrigin.ForeignOf(request) is not { } origin || RequestOrigin.IsForwarded(origin, request))
            return true;

        var confirmedEarlier = caller is null ? null : recent.OriginOf(caller);
        if (!RequestOrigin.IsDenied(request) && (origin == signIn?.Origin || origin == confirmedEarlier))
            return true;

        // A native app sets its credentials itself. A web view shares its cookies with the sites that it shows, so those need a rule.
        if (RequestOrigin.IsOfNativeApp(origin) && request.Headers.Cookie.Count == 0)
            return true;

        return await IsAllowedByApplicationAsync(context, origin).ConfigureAwait(false)
            || await TryAskAsync(original => HasOwnTokenAsync(original, mayReplaceUser), context).ConfigureAwait(false);
    }

    private async Task<bool> IsAllowedByApplicationAsync(HttpContext context, string origin) =>
        sockets.Value.AllowedOrigins.Contains(origin, StringComparer.OrdinalIgnoreCase)
        || await TryAskAsync(MiddlewareProbe.CorsAllowsCredentialsAsync, context).ConfigureAwait(false)
        || await TryAskAsync(MiddlewareProbe.ListsWebSocketOriginAsync, context).ConfigureAwait(false);

    // Middleware or a scheme may need a feature that only a real request has.
    private async Task<bool> TryAskAsync(Func<HttpContext, Task<bool>> ask, HttpContext context)
    {
        try
        {
            return await ask(context).ConfigureAwait(false);
        }
        catch (Exception failure) when (!context.RequestAborted.IsCancellationRequested)
        {
            LogCheckFailed(LevelOf(nameof(LogCheckFailed)), failure);
            return false;
        }
    }

    // A browser does not show a page why its WebSocket was rejected.
    private void Report(HttpRequest request) =>
        LogRejected(LevelOf(nameof(LogRejected)), LogText.Escape(request.Headers.Origin.ToString()), LogText.Escape($"{request.Host}"));

    private LogLevel LevelOf(string kind) => _throttle.ShouldLog(kind) ? LogLevel.Warning : LogLevel.Debug;

    [LoggerMessage(
        EventId = 3211,
        Message = "Rejected a browser's credentials from the origin {Origin} in a request to {Host}. If that is this application's own "
            + "origin, make your proxy keep the Host header with its port (in nginx, proxy_set_header Host $http_host), or send "
            + "X-Forwarded-Host. To allow another origin, add AddCors() and "
            + "app.UseCors(policy => policy.WithOrigins(ORIGIN).AllowAnyHeader().AllowAnyMethod().AllowCredentials())"
    )]
    private partial void LogRejected(LogLevel level, string origin, string host);

    [LoggerMessage(EventId = 3212, Message = "The application failed to handle the request that checks whether an origin is allowed")]
    private partial void LogCheckFailed(LogLevel level, Exception exception);
}
