using System.Reflection;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// The renewal that a cookie handler has planned for its response. This is the package's only use of that handler's private fields. Its
/// events cannot decide instead: they belong to the application, and in the Identity template they run before the endpoint is known.
/// </summary>
internal sealed class CookieRenewal(CookieAuthenticationHandler handler, HttpContext context, RecentActivity recent, CookieSignIn? signIn)
{
    private static readonly FieldInfo? ShouldRefresh = Find<bool>("_shouldRefresh");
    private static readonly FieldInfo? Ticket = Find<AuthenticationTicket>("_refreshTicket");
    private static readonly FieldInfo? IssuedUtc = Find<DateTimeOffset?>("_refreshIssuedUtc");
    private static readonly FieldInfo? ExpiresUtc = Find<DateTimeOffset?>("_refreshExpiresUtc");
    private static readonly FieldInfo? SessionKey = Find<string>("_sessionKey");

    private readonly CookieId _cookie = CookieId.OfRequest(context, handler.Options);
    private TicketState? _original;

    /// <summary>Whether this version of ASP.NET Core has all the fields. If not, renewals are left alone.</summary>
    public static bool IsSupported { get; } =
        Array.TrueForAll([ShouldRefresh, Ticket, IssuedUtc, ExpiresUtc, SessionKey], found => found is not null);

    // The response to a poll can come minutes after its request was authenticated.
    private bool MayHaveWaited =>
        HttpMethods.IsGet(context.Request.Method) && context.Response.StatusCode != StatusCodes.Status101SwitchingProtocols;

    public static bool IsPending(CookieAuthenticationHandler handler) => IsSupported && ShouldRefresh!.GetValue(handler) is true;

    /// <summary>Call it right after authentication, to tell this request's changes from those that other requests save later.</summary>
    public async Task ReadOriginalAsync() => _original = await ReadSavedAsync().ConfigureAwait(false);

    /// <summary>Call it just before the handler renews its cookie.</summary>
    public async Task DecideAsync(bool isAutomatic)
    {
        // A request that was in flight during a sign-out would sign the user in again.
        var signOuts = SignOuts.Find(context.RequestServices);
        if ((signIn is not null && signOuts?.HasEnded(signIn.Id) == true) || (isAutomatic && !await TryLimitAsync().ConfigureAwait(false)))
        {
            ShouldRefresh!.SetValue(handler, false);
            return;
        }

        recent.NoteReplaced(_cookie);
        if (signIn is null || Ticket!.GetValue(handler) is not AuthenticationTicket next)
            return;

        SignInCookie.Write(signIn, next.Properties);
        if (ExpiresUtc!.GetValue(handler) is DateTimeOffset expiresAt && expiresAt > signIn.ExpiresAt)
            signOuts?.Extensions.Announce(signIn.Id, expiresAt);
    }

    private static FieldInfo? Find<T>(string name) =>
        typeof(CookieAuthenticationHandler).GetField(name, BindingFlags.Instance | BindingFlags.NonPublic) is { } field
        && field.FieldType == typeof(T)
            ? field
            : null;

    /// <summary>
    /// Limits the renewal to what must be saved: the application's changes, because a rotated token cannot be requested twice, and the
    /// time of the user's last send on a WebSocket, which had no response to set a cookie.
    /// </summary>
    /// <returns>False if there is nothing to save, or another request has saved something newer.</returns>
    private async Task<bool> TryLimitAsync()
    {
        if (_original is null || Ticket!.GetValue(handler) is not AuthenticationTicket next || _original.Issued > next.Properties.IssuedUtc)
            return false;

        var isChanged = !_original.HasSameContent(new(next));
        var sentAt = MayHaveWaited ? null : recent.LastSendOf(_cookie);
        if (
            (!isChanged && sentAt is null)
            || await ReadLatestAsync().ConfigureAwait(false) is not { } latest
            || !latest.HasSameContent(_original)
        )
            return false;

        var lifetime = (DateTimeOffset?)ExpiresUtc!.GetValue(handler) - (DateTimeOffset?)IssuedUtc!.GetValue(handler);
        var isExtended = sentAt + lifetime > latest.Expires;
        IssuedUtc.SetValue(handler, isExtended ? sentAt : latest.Issued);
        ExpiresUtc.SetValue(handler, isExtended ? sentAt + lifetime : latest.Expires);
        return isChanged || isExtended;
    }

    /// <returns>Null if the ticket has been removed, or the browser has received another cookie.</returns>
    private Task<TicketState?> ReadLatestAsync() =>
        handler.Options.SessionStore is not null
            ? ReadSavedAsync()
            : Task.FromResult(MayHaveWaited && recent.IsReplaced(_cookie) ? null : _original);

    // Read again, because the application's events change the handler's copy in place.
    private async Task<TicketState?> ReadSavedAsync()
    {
        var options = handler.Options;
        var ticket =
            options.SessionStore is { } store && SessionKey!.GetValue(handler) is string key
                ? await store.RetrieveAsync(key, context, context.RequestAborted).ConfigureAwait(false)
                : options.TicketDataFormat.Unprotect(options.CookieManager.GetRequestCookie(context, options.Cookie.Name!));
        return ticket is null ? null : new(ticket);
    }
}
