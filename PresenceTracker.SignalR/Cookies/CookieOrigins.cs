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
/// Accepts a user who comes from a cookie only from the application's origin, or from one that its CORS policy allows. A browser also
/// attaches the cookie to the WebSockets and form posts of other origins, without asking the server first. Thread-safe.
/// </summary>
internal sealed partial class CookieOrigins(
    Tracker tracker,
    RecentActivity recent,
    IOptions<PresenceHubOptions> options,
    IOptions<WebSocketOptions> sockets,
    ILogger<CookieOrigins> logger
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
        services.TryAddSingleton<CookieOrigins>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, CorsPreflight>());
    }

    /// <summary>Makes the endpoints respond with 403 to a cookie from another origin.</summary>
    public static TBuilder Guard<TBuilder>(TBuilder endpoints)
        where TBuilder : IEndpointConventionBuilder
    {
        endpoints.Add(endpoint => endpoint.RequestDelegate = Wrap(endpoint.RequestDelegate!));
        return endpoints;
    }

    // An async method would stay in memory for as long as a WebSocket is open, so only a request with a cookie's user gets one.
    public static RequestDelegate Wrap(RequestDelegate next) =>
        context => HasCookieUser(context) ? GuardAsync(context, next) : next(context);

    public static ValueTask<bool> IsAllowedAsync(HttpContext context) =>
        HasCookieUser(context) ? context.RequestServices.GetRequiredService<CookieOrigins>().CheckAsync(context) : new(true);

    private static async Task GuardAsync(HttpContext context, RequestDelegate next)
    {
        var isAllowed = await IsAllowedAsync(context).ConfigureAwait(false);
        if (!isAllowed)
            context.RequestServices.GetRequiredService<CookieOrigins>().Report(context.Request);
        await (isAllowed ? next(context) : RejectionLog.RejectAsync(context, Foreign)).ConfigureAwait(false);
    }

    private static bool HasCookieUser(HttpContext context) =>
        context.Request.Headers.Cookie.Count > 0 && context.User.Identities.Any(identity => identity.IsAuthenticated);

    // A scheme can read its token from a cookie, and any page can add a token that the scheme ignores. So only the scheme can tell.
    private static async Task<bool> NeedsNoCookieAsync(HttpContext context) =>
        context.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult?.Ticket is { } ticket
        && await CookielessRequest
            .AskAsync(context, async copy =>
            {
                copy.SetEndpoint(context.GetEndpoint());

                // An authorization policy joins the names of its schemes, including those that found no user.
                var identities = 0;
                foreach (var scheme in ticket.AuthenticationScheme.Split(';'))
                    identities += (await copy.AuthenticateAsync(scheme).ConfigureAwait(false)).Principal?.Identities.Count() ?? 0;
                return identities >= ticket.Principal.Identities.Count();
            })
            .ConfigureAwait(false);

    private async ValueTask<bool> CheckAsync(HttpContext context)
    {
        var (request, signIn) = (context.Request, CookieSignIn.Of(context));
        var caller = signIn?.Id ?? options.Value.UserIdOf(context.User);
        if (caller is not null)
            recent.NoteOrigin(caller, request);

        return RequestOrigin.ForeignOf(request) is not { } origin
            || RequestOrigin.IsForwarded(origin, request)
            || origin == signIn?.Origin
            || (caller is not null && origin == recent.OriginOf(caller))
            || sockets.Value.AllowedOrigins.Contains(origin, StringComparer.OrdinalIgnoreCase)
            || await TryAskAsync(CorsPreflight.AllowsCredentialsAsync, context).ConfigureAwait(false)
            || (signIn is null && await TryAskAsync(NeedsNoCookieAsync, context).ConfigureAwait(false));
    }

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
        Message = "Rejected a cookie from the origin {Origin} in a request to {Host}. If that is this application's own origin, make your "
            + "proxy keep the Host header or send X-Forwarded-Host. To allow another origin, add AddCors() and "
            + "app.UseCors(policy => policy.WithOrigins(ORIGIN).AllowAnyHeader().AllowAnyMethod().AllowCredentials())"
    )]
    private partial void LogRejected(LogLevel level, string origin, string host);

    [LoggerMessage(EventId = 3212, Message = "The application failed to handle the request that checks whether an origin may use cookies")]
    private partial void LogCheckFailed(LogLevel level, Exception exception);
}
