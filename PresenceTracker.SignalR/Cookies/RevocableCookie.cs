using System.Globalization;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>Presents the cookie of an open connection to its scheme again, in a copy of the request that opened the connection.</summary>
internal sealed class RevocableCookie(HttpContext connect, string scheme, CookieAuthenticationOptions options) : IRevocableCookie
{
    private static readonly CookieAuthenticationEvents DefaultEvents = new();

    private readonly RequestCopy _request = new(connect);
    private readonly IServiceScopeFactory _scopes = connect.RequestServices.GetRequiredService<IServiceScopeFactory>();
    private readonly Endpoint? _endpoint = connect.GetEndpoint();

    // Middleware can leave the tenant here, which selects the user store.
    private readonly KeyValuePair<object, object?>[] _items = [.. connect.Items];

    public required ClaimSet Claims { get; init; }

    public required DateTimeOffset? IssuedAt { get; init; }

    public bool IsRevoked { get; set; }

    /// <summary>Whether the application has any code that could reject a cookie before it expires.</summary>
    public static bool IsPossibleWith(CookieAuthenticationHandler handler)
    {
        var options = handler.Options;
        if (options.SessionStore is not null || options.EventsType is not null)
            return true;

        if (handler.GetType() != typeof(CookieAuthenticationHandler) || options.TicketDataFormat is not TicketDataFormat)
            return true;

        var events = options.Events;
        return events.GetType() != DefaultEvents.GetType() || events.OnValidatePrincipal != DefaultEvents.OnValidatePrincipal;
    }

    public async Task<ClaimsPrincipal?> AuthenticateAsync(CancellationToken cancellationToken)
    {
        var scope = _scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var response = new RevalidationResponse();
        var context = CreateRequest(scope.ServiceProvider, response, cancellationToken);
        if (options.SessionStore is null)
            ReplaceTicket(context);

        var result = await context.AuthenticateAsync(scheme).ConfigureAwait(false);
        if (!result.Succeeded || response.HasSignedOut)
            return null;

        // Saves the application's changes to a stored ticket, such as a rotated token. CookieRenewal keeps the ticket's expiry.
        if (options.SessionStore is not null && CookieRenewal.IsSupported)
            await response.StartAsync().ConfigureAwait(false);
        return result.Principal;
    }

    public async Task<bool> IsAuthorizedAsync(ClaimsPrincipal user, CancellationToken cancellationToken)
    {
        if (_endpoint is null)
            return true;

        var scope = _scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var context = CreateRequest(scope.ServiceProvider, new RevalidationResponse(), cancellationToken);
        return await EndpointPolicy.AllowsAsync(context, _endpoint, new AuthenticationTicket(user, scheme)).ConfigureAwait(false);
    }

    private DefaultHttpContext CreateRequest(IServiceProvider services, RevalidationResponse response, CancellationToken aborted)
    {
        var context = new DefaultHttpContext { RequestServices = services, RequestAborted = aborted };
        context.Features.Set<IHttpResponseFeature>(response);
        context.Features.Set(response);
        _request.ApplyTo(context);
        context.Request.Method = HttpMethods.Get;
        context.SetEndpoint(_endpoint);
        foreach (var (key, value) in _items)
            context.Items[key] = value;

        // Identity's SignInManager finds its request there.
        services.GetService<IHttpContextAccessor>()?.HttpContext = context;
        return context;
    }

    /// <summary>
    /// Keeps the ticket from failing or being used up for reasons other than a revocation. The browser may have renewed the cookie since,
    /// and would never get the successor of a refresh token that works only once. The new cookie does not leave the process.
    /// </summary>
    private void ReplaceTicket(HttpContext context)
    {
        var name = options.Cookie.Name!;
        if (options.TicketDataFormat.Unprotect(options.CookieManager.GetRequestCookie(context, name)) is not { } ticket)
            return;

        var properties = ticket.Properties;
        var tomorrow = (options.TimeProvider ?? ApplicationClock.Of(context.RequestServices)).GetUtcNow().AddDays(1);
        if (properties.ExpiresUtc < tomorrow)
            properties.ExpiresUtc = tomorrow;
        properties.StoreTokens([.. properties.GetTokens().Where(token => token.Name != "refresh_token")]);
        properties.UpdateTokenValue("expires_at", tomorrow.ToString("o", CultureInfo.InvariantCulture));

        // The manager may encode the cookie or split it. Of two cookies with one name, the later one counts.
        var issued = new DefaultHttpContext { RequestServices = context.RequestServices };
        options.CookieManager.AppendResponseCookie(issued, name, options.TicketDataFormat.Protect(ticket), new CookieOptions());
        var cookies = issued.Response.Headers.SetCookie.Select(header => header?.Split(';')[0]);
        context.Request.Headers.Cookie = string.Join("; ", context.Request.Headers.Cookie.Concat(cookies));
    }
}
