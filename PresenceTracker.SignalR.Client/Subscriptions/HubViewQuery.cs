using System.Collections.Immutable;
using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The query of a view on the server: some keys of a topic, a page of a topic, or the counts of some topics.</summary>
/// <param name="Topic">Null for counts.</param>
/// <param name="Names">The keys, or the topics to count; null for a page. Compared by reference.</param>
internal sealed record HubViewQuery(string? Topic, ImmutableSortedSet<string>? Names, PresencePageQuery? Page = null, int Preview = 0)
{
    public JsonElement ToJson()
    {
        var members = new Dictionary<string, object?>
        {
            ["topic"] = Topic,
            [Topic is null ? "topics" : "keys"] = Names,
            ["offset"] = Page?.Offset,
            ["limit"] = Page?.Limit,
            ["prefix"] = Page?.Prefix,
            ["search"] = Page?.Search,
            ["group"] = Page?.Group,
            // Makes the server adjust the offset so that the user in row 0 stays there. A page at offset 0 stays at the top instead.
            ["anchorRow"] = Page is { KeepPlace: true, Offset: > 0 } ? 0 : null,
            ["preview"] = Preview > 0 ? Preview : null,
        };

        // Unused members are omitted, because the server rejects those that the kind of view does not have.
        return WireValues.ToJson(members.Where(member => member.Value is not (null or "")).ToDictionary());
    }
}
