using System.Globalization;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>What a client presented besides its principal.</summary>
/// <param name="HasApiKey">Whether it sent the API key in any way. Browsers send it in the query.</param>
/// <param name="IsBackend">Whether it sent the API key in the Authorization header, which exempts it from message rate limits.</param>
/// <param name="ExpiresAt">When its authentication expires; null if the connection outlives it.</param>
internal readonly record struct Credentials(bool HasApiKey, bool IsBackend, DateTimeOffset? ExpiresAt)
{
    public static Refusal Expired { get; } = new(PresenceErrorCode.TokenExpired, "The token has expired. Connect again with a new one.");

    public static Refusal OtherClaims { get; } = new(PresenceErrorCode.Unavailable, "The user's claims have changed. Connect again.");

    /// <summary>The ID of its <see cref="CookieSignIn"/>; null if its user does not come from a cookie.</summary>
    public string? SignInId { get; init; }

    /// <inheritdoc cref="CookieSignIn.Version"/>
    public int SignInVersion { get; init; }

    public IRevocableCookie? Cookie { get; init; }

    /// <summary>Why it may not use presence, although the application's own hub has accepted its connection.</summary>
    public Refusal? Rejection { get; init; }

    /// <summary>Reads the credentials of a request that opens a connection on one of our endpoints.</summary>
    /// <returns>
    /// False if the token has expired. Schemes accept it for some minutes of clock skew, but the connection would close at once, and the
    /// client would reconnect in a tight loop.
    /// </returns>
    public static bool TryRead(HttpContext context, out Credentials credentials)
    {
        var (services, signIn) = (context.RequestServices, CookieSignIn.Of(context));
        credentials = OfApiKey(context.Request, services.GetRequiredService<IOptions<PresenceApiOptions>>().Value) with
        {
            SignInId = signIn?.Id,
            SignInVersion = signIn?.Version ?? 0,
            Cookie = signIn?.KeepCookie?.Invoke(context),
        };
        if (!services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.CloseOnAuthenticationExpiration)
            return true;

        var ticket = context.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult?.Properties;
        credentials = credentials with { ExpiresAt = ticket?.ExpiresUtc ?? signIn?.ExpiresAt ?? ExpiryClaimOf(context.User) };
        return !(credentials.ExpiresAt <= ApplicationClock.Of(services).GetUtcNow());
    }

    /// <summary>Like <see cref="TryRead"/>, and also rejects a user who has been signed out.</summary>
    public static Refusal? Check(HttpContext context, out Credentials credentials) =>
        TryRead(context, out credentials) ? SignOuts.RefusalOf(context) : Expired;

    public static Credentials OfApiKey(HttpRequest request, PresenceApiOptions options) =>
        options.ApiKey is null ? default : new(ApiKey.IsInRequest(request, options), ApiKey.IsInHeader(request, options), ExpiresAt: null);

    /// <summary>The <c>exp</c> claim of a JWT (RFC 7519, section 4.1.4), or another claim of that format.</summary>
    public static DateTimeOffset? ExpiryClaimOf(ClaimsPrincipal? user, string type = "exp") =>
        double.TryParse(user?.FindFirst(type)?.Value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
        && seconds < DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.UnixEpoch.AddSeconds(seconds)
            : null;
}
