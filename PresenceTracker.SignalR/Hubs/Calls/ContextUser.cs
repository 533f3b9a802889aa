using System.Security.Claims;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>Keeps <c>Context.User</c> up to date for hub methods and filters. SignalR keeps the first token's user. Thread-safe.</summary>
/// <param name="renewsInPlace">Whether the application has accepted that a new token replaces the claims that it has added.</param>
internal sealed class ContextUser(HubConnectionContext connection, bool renewsInPlace)
{
    private readonly Lock _gate = new();

    // The claims of Context.User, before any hub code saw it.
    private Claim[] _issued = [.. connection.User.Claims];

    public void Update(ClaimsPrincipal? latest, SignalRInternals internals)
    {
        if (latest is null || latest == connection.User)
            return;

        lock (_gate)
        {
            // Each poll brings another principal, usually with the same claims.
            if (latest.Claims.Select(ContentOf).SequenceEqual(_issued.Select(ContentOf)))
                return;

            // A client must not be able to shed a restriction that hub code has added, such as a "muted" claim.
            if (renewsInPlace || connection.User.Claims.SequenceEqual(_issued))
            {
                _issued = [.. latest.Claims];
                internals.SetUser(connection, latest);
            }
        }
    }

    private static (string Type, string Value) ContentOf(Claim claim) => (claim.Type, claim.Value);
}
