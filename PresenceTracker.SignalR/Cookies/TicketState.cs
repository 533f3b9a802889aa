using Microsoft.AspNetCore.Authentication;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>An immutable copy of an authentication ticket, for comparisons.</summary>
internal sealed class TicketState
{
    private readonly HashSet<KeyValuePair<string, string?>> _items;
    private readonly HashSet<(string Type, string Value)> _claims;

    public TicketState(AuthenticationTicket ticket)
    {
        var properties = ticket.Properties.Clone();
        (Issued, Expires) = (properties.IssuedUtc, properties.ExpiresUtc);
        properties.IssuedUtc = properties.ExpiresUtc = null;
        _items = [.. properties.Items];
        _claims = [.. ticket.Principal.Claims.Select(claim => (claim.Type, claim.Value))];
    }

    public DateTimeOffset? Issued { get; }

    public DateTimeOffset? Expires { get; }

    /// <summary>Compares the claims and the properties, except for the two times.</summary>
    public bool HasSameContent(TicketState other) => _items.SetEquals(other._items) && _claims.SetEquals(other._claims);
}
