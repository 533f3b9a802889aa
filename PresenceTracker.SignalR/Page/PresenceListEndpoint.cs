using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Endpoints;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Page;

/// <summary>Lists one page of presences for the admin page. An operator sees every presence, whatever the authorizer would allow.</summary>
internal static class PresenceListEndpoint
{
    // Also in page.js.
    private const int PageSize = 100;

    /// <param name="search">Part of a key, or of a string in a meta. Without another filter, it applies to all topics.</param>
    public static Ok<PresenceRows> Get(string? topic, string? key, string? owner, string? search, string? offset, Tracker tracker)
    {
        if (!int.TryParse(offset ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out var skipped))
            throw QueryParameters.Invalid("offset", $"'{Excerpt.Of(offset!)}'", $"a whole number from 0 to {int.MaxValue}");

        // A view cannot serve this: it covers one topic and one meta field, and omits invisible presences.
        var candidates =
            search is not null && (topic ?? key ?? owner) is null ? All(tracker) : OperatorEndpoints.Find(topic, key, owner, tracker);
        var found = candidates.Where(presence => search is null || Matches(presence, search)).ToList();
        var page = found
            .OrderBy(presence => presence.Key != search)
            .ThenBy(presence => presence.Key, StringComparer.Ordinal)
            .ThenBy(presence => presence.Topic, StringComparer.Ordinal)
            .ThenBy(presence => presence.Owner, StringComparer.Ordinal)
            .Skip(skipped)
            .Take(PageSize);
        return TypedResults.Ok(new PresenceRows(found.Count, [.. page.Select(PresenceRow.Of)]));
    }

    private static IEnumerable<Presence> All(Tracker tracker) =>
        tracker
            .Topics()
            .Concat(tracker.InvisibleTopics())
            .Where(listed => !TopicListEndpoint.ReservedTopics.Contains(listed.Topic))
            .SelectMany(listed => listed);

    private static bool Matches(Presence presence, string search)
    {
        if (Contains(presence.Key, search))
            return true;

        var json = new Utf8JsonReader(presence.MetaUtf8.Span);
        while (json.Read())
        {
            if (json.TokenType == JsonTokenType.String && Contains(json.GetString()!, search))
                return true;
        }

        return false;
    }

    private static bool Contains(string text, string part) =>
        CultureInfo.InvariantCulture.CompareInfo.IndexOf(text, part, CompareOptions.IgnoreCase | CompareOptions.IgnoreNonSpace) >= 0;
}
