using System.Security.Claims;
using System.Text.Json.Nodes;

namespace PresenceTracker.SignalR.Configuration;

/// <summary>Sets the fields <c>name</c> and <c>avatar</c> of a meta from the user's claims. A field without a selector is kept.</summary>
internal sealed record ProfileFields(Func<ClaimsPrincipal, string?>? Name = null, Func<ClaimsPrincipal, string?>? Avatar = null)
{
    public Meta Apply(ClaimsPrincipal? user, Meta meta)
    {
        if ((Name ?? Avatar) is null || user?.Identities.Any(identity => identity.IsAuthenticated) != true)
            return meta;

        var fields = JsonNode.Parse(meta.Utf8.Span)!.AsObject();
        if (Name is not null)
            Replace(fields, "name", Name(user));
        if (Avatar is not null)
            Replace(fields, "avatar", Avatar(user));
        return Metas.From(fields);
    }

    private static void Replace(JsonObject fields, string name, string? value)
    {
        // Readers that ignore case could otherwise pick a client's "NAME".
        foreach (var (spelling, _) in fields.Where(field => field.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).ToList())
            fields.Remove(spelling);
        if (!string.IsNullOrWhiteSpace(value))
            fields[name] = value;
    }
}
