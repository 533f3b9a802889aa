using System.Security.Claims;

namespace PresenceTracker.SignalR.Configuration;

/// <summary>Selects the meta fields <c>name</c> and <c>avatar</c> from a user's claims. A field without a selector is kept.</summary>
internal sealed record ProfileFields(Func<ClaimsPrincipal, string?>? Name = null, Func<ClaimsPrincipal, string?>? Avatar = null);
