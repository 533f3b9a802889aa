using System.Globalization;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// The expiries of the cookies that any node has renewed. A Blazor circuit or a connection to an application's hub never sees the new
/// cookie, and would lose its presences while its user is still signed in. Thread-safe.
/// </summary>
internal sealed class SignInExtensions(Tracker tracker, TimeProvider time)
{
    // An extension travels like a sign-out, with the sign-in's ID in place of the user, and this prefix and the expiry as its ID.
    private const string Prefix = "until-";

    private readonly RecentEntries<string, DateTimeOffset?> _expiries = new(capacity: 100_000);

    /// <returns>Null if no extension is known.</returns>
    public DateTimeOffset? ExpiryOf(string? signInId) => signInId is null ? null : _expiries.Get(signInId);

    /// <summary>Notifies every node, unless the gain is below a tenth of the time left: a cookie may be renewed in each request.</summary>
    public void Announce(string signInId, DateTimeOffset expiresAt)
    {
        if (expiresAt - ExpiryOf(signInId) <= (expiresAt - time.GetUtcNow()) / 10)
            return;

        var notice = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{expiresAt.ToUnixTimeSeconds()}");
        TryAdd(signInId, notice);
        tracker.Background.Observe(nameof(SignInExtensions), tracker.SignOutAsync(signInId, notice));
    }

    /// <returns>False if the notice is a sign-out.</returns>
    public bool TryAdd(string signInId, string notice)
    {
        if (!notice.StartsWith(Prefix, StringComparison.Ordinal))
            return false;

        // Notices can arrive in any order.
        var expiresAt = DateTimeOffset.FromUnixTimeSeconds(long.Parse(notice.AsSpan(Prefix.Length), CultureInfo.InvariantCulture));
        lock (_expiries)
        {
            if (!(ExpiryOf(signInId) >= expiresAt))
                _expiries.Set(signInId, expiresAt);
        }

        return true;
    }
}
