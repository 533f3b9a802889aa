using System.Reflection;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// The renewal that a cookie handler has planned for its response. This is the package's only use of that handler's private fields. Its
/// events cannot decide instead: they belong to the application, and in the Identity template they run before the endpoint is known.
/// </summary>
internal static class CookieRenewal
{
    private static readonly FieldInfo? ShouldRefresh = Find<bool>("_shouldRefresh");
    private static readonly FieldInfo? Ticket = Find<AuthenticationTicket>("_refreshTicket");
    private static readonly FieldInfo? IssuedUtc = Find<DateTimeOffset?>("_refreshIssuedUtc");
    private static readonly FieldInfo? ExpiresUtc = Find<DateTimeOffset?>("_refreshExpiresUtc");
    private static readonly FieldInfo? SessionKey = Find<string>("_sessionKey");

    /// <summary>Whether this version of ASP.NET Core has all the fields. If not, renewals are left alone.</summary>
    public static bool IsSupported { get; } =
        Array.TrueForAll([ShouldRefresh, Ticket, IssuedUtc, ExpiresUtc, SessionKey], found => found is not null);

    public static bool IsPending(CookieAuthenticationHandler handler) => IsSupported && ShouldRefresh!.GetValue(handler) is true;

    /// <summary>
    /// Cancels a pending renewal. If the application has changed the ticket's properties or tokens, the ticket is saved with its old expiry
    /// instead, because a rotated refresh token cannot be requested twice.
    /// </summary>
    public static async Task KeepExpiryAsync(CookieAuthenticationHandler handler, HttpContext context)
    {
        if (!IsPending(handler))
            return;

        var saved = await ReadSavedAsync(handler, context).ConfigureAwait(false);
        if (saved is null || Ticket!.GetValue(handler) is not AuthenticationTicket next || StateOf(next).SetEquals(StateOf(saved)))
        {
            ShouldRefresh!.SetValue(handler, false);
            return;
        }

        IssuedUtc!.SetValue(handler, saved.Properties.IssuedUtc);
        ExpiresUtc!.SetValue(handler, saved.Properties.ExpiresUtc);
    }

    // Read again, because the application's events change the handler's copy in place.
    private static Task<AuthenticationTicket?> ReadSavedAsync(CookieAuthenticationHandler handler, HttpContext context)
    {
        var options = handler.Options;
        return options.SessionStore is { } store && SessionKey!.GetValue(handler) is string key
            ? store.RetrieveAsync(key, context, context.RequestAborted)
            : Task.FromResult(options.TicketDataFormat.Unprotect(options.CookieManager.GetRequestCookie(context, options.Cookie.Name!)));
    }

    // Other claims are left out: the next request rebuilds them, and the late response to a poll could overwrite a newer cookie.
    private static HashSet<KeyValuePair<string, string?>> StateOf(AuthenticationTicket ticket)
    {
        var properties = ticket.Properties.Clone();
        properties.IssuedUtc = properties.ExpiresUtc = null;
        var tokens = ticket.Principal.FindAll(claim => claim.Type.Contains("token", StringComparison.OrdinalIgnoreCase));
        return [.. properties.Items, .. tokens.Select(claim => new KeyValuePair<string, string?>(claim.Type, claim.Value))];
    }

    private static FieldInfo? Find<T>(string name) =>
        typeof(CookieAuthenticationHandler).GetField(name, BindingFlags.Instance | BindingFlags.NonPublic) is { } field
        && field.FieldType == typeof(T)
            ? field
            : null;
}
