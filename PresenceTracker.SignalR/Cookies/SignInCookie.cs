using System.Globalization;
using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Net.Http.Headers;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Keeps a <see cref="CookieSignIn"/> in the properties of one scheme's cookie, and ends it when that cookie is deleted or goes to another
/// user. Unlike a claim, a property survives when ASP.NET Core Identity rebuilds the principal.
/// </summary>
internal sealed class SignInCookie(HttpContext context, CookieAuthenticationOptions scheme)
{
    private const string IdProperty = ".presence.id";
    private const string OriginProperty = ".presence.origin";
    private const string VersionProperty = ".presence.version";

    public static void Write(CookieSignIn signIn, AuthenticationProperties properties)
    {
        properties.SetString(IdProperty, signIn.Id);
        properties.SetString(OriginProperty, signIn.Origin);
        properties.SetString(VersionProperty, signIn.Version == 0 ? null : signIn.Version.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>A cookie that was issued without an ID is identified by its hash, which its renewal then stores.</summary>
    public CookieSignIn Read(AuthenticationTicket ticket) =>
        new(
            ticket.Properties.GetString(IdProperty) ?? $"{CookieId.OfRequest(context, scheme).Hash:X32}",
            ticket.Principal,
            ticket.Properties.ExpiresUtc,
            ticket.Properties.GetString(OriginProperty)
        )
        {
            Version = int.Parse(ticket.Properties.GetString(VersionProperty) ?? "0", CultureInfo.InvariantCulture),
        };

    /// <summary>A new cookie for the same user continues the sign-in, so that a change of claims does not sign its tabs out.</summary>
    /// <param name="issue">Issues the cookie with the properties, and sets their expiry.</param>
    public async Task SignInAsync(ClaimsPrincipal user, AuthenticationProperties properties, Func<Task> issue)
    {
        var previous = await ReadRequestAsync().ConfigureAwait(false);
        var signOuts = previous is null ? null : SignOuts.Find(context.RequestServices);
        var kept = signOuts?.HasEnded(previous!.Id) == false && IsSameUser(previous.User, user) ? previous : null;
        var origin = RequestOrigin.HiddenByProxy(context.Request) ?? previous?.Origin;
        var losesClaims = kept is not null && !new ClaimSet(user).Contains(kept.Claims);
        var version = (kept?.Version ?? 0) + (losesClaims ? 1 : 0);
        Write(new(kept?.Id ?? RandomNumberGenerator.GetHexString(32), user, ExpiresAt: null, origin) { Version = version }, properties);
        await issue().ConfigureAwait(false);
        if (kept is null)
            await EndAsync(previous).ConfigureAwait(false);
        else if (properties.ExpiresUtc is { } expiresAt)
            signOuts!.Extensions.Announce(kept.Id, expiresAt);

        // The tabs reconnect, so the browser must have the new cookie by then.
        if (losesClaims)
            context.Response.OnCompleted(AnnounceVersionAsync);

        Task AnnounceVersionAsync()
        {
            // If the application signs in again in every request, two reconnecting tabs would keep closing each other.
            var metadata = context.GetEndpoint()?.Metadata;
            if (metadata?.Any(item => item is HubMetadata or ConnectionEndpointAttribute) != true)
                signOuts!.AnnounceVersion(kept!.Id, version);
            return Task.CompletedTask;
        }
    }

    /// <summary>Call it when the response starts. An application can delete the cookie itself, instead of signing out.</summary>
    public Task EndIfDeletedAsync(CookieSignIn signIn)
    {
        if (context.Response.Headers.SetCookie.Count == 0)
            return Task.CompletedTask;

        var own = scheme.Cookie.Build(context);
        var last = context.Response.GetTypedHeaders().SetCookie.LastOrDefault(IsOwn);
        return last is { Value.Length: 0 } ? EndAsync(signIn) : Task.CompletedTask;

        bool IsOwn(SetCookieHeaderValue set) => set.Name == scheme.Cookie.Name && set.Path == own.Path && set.Domain == own.Domain;
    }

    public async Task SignOutAsync(Func<Task> delete)
    {
        var previous = await ReadRequestAsync().ConfigureAwait(false);
        await delete().ConfigureAwait(false);
        await EndAsync(previous).ConfigureAwait(false);
    }

    private Task EndAsync(CookieSignIn? signIn) =>
        signIn is not null && SignOuts.Find(context.RequestServices) is { } signOuts ? signOuts.EndAsync(signIn.Id) : Task.CompletedTask;

    // Authenticating the request instead could recurse, because Identity signs a user out while it validates their cookie.
    private async Task<CookieSignIn?> ReadRequestAsync()
    {
        var ticket = scheme.TicketDataFormat.Unprotect(scheme.CookieManager.GetRequestCookie(context, scheme.Cookie.Name!));

        // With a store, the cookie's only claim is the key of its ticket.
        if (scheme.SessionStore is { } store && ticket?.Principal.Claims.FirstOrDefault() is { } key)
            ticket = await store.RetrieveAsync(key.Value, context, CancellationToken.None).ConfigureAwait(false);
        return ticket is null ? null : Read(ticket);
    }

    private bool IsSameUser(ClaimsPrincipal previous, ClaimsPrincipal next)
    {
        var options = context.RequestServices.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        try
        {
            return IdOf(previous) is { } id && id == IdOf(next);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // UseUserId may expect claims that this cookie lacks, such as those of a claims transformation. The sign-in must not fail.
            return false;
        }

        string? IdOf(ClaimsPrincipal user) => options.UserIdOf(user) ?? user.Identity?.Name;
    }
}
