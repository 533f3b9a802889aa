using System.Collections.Immutable;
using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The query of a view on the server: some keys of a topic, a page of a topic, or the counts of some topics.</summary>
/// <param name="Topic">Null for counts.</param>
/// <param name="Names">The keys, or the topics to count; null for a page. Compared by reference.</param>
internal sealed record HubViewQuery(string? Topic, ImmutableSortedSet<string>? Names, int Offset = 0, int Limit = 0)
{
    public JsonElement ToJson()
    {
        var members = new Dictionary<string, object>();
        if (Topic is not null)
            members["topic"] = Topic;
        if (Names is not null)
            members[Topic is null ? "topics" : "keys"] = Names;
        else
            (members["offset"], members["limit"]) = (Offset, Limit);
        return WireValues.ToJson(members);
    }
}
