using System.Globalization;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>
/// Lists the topics. A topic name can reveal which users talk to each other, so this endpoint is for backends, which pass on only what
/// their users may see.
/// </summary>
internal static class TopicListEndpoint
{
    private const int TopicsMax = 1_000;

    public static readonly string[] ReservedTopics = [Tracker.HandlersTopic, Tracker.BansTopic];

    /// <param name="after">The last topic of the previous page.</param>
    public static async Task<Ok<TopicPage>> GetAsync(string? prefix, string? after, string? limit, ApiRequest request)
    {
        var tracker = request.Tracker;
        var topicsMax = limit is null ? TopicsMax : ParseLimit(limit);
        var hidden = await request.HiddenKeysAsync().ConfigureAwait(false);

        // Reserved topics and those whose keys must all appear offline to the caller are left out. Fetch extra ones, because a short page
        // would look like the last.
        var topics = tracker
            .Topics(prefix ?? "", after, topicsMax + ReservedTopics.Length + hidden.Sum(key => tracker.TopicsOf(key).Count))
            .Select(hidden.Filter)
            .Where(topic => topic.KeyCount > 0 && !ReservedTopics.Contains(topic.Topic))
            .Select(topic => new TopicEntry(topic.Topic, topic.KeyCount, topic.MetaCount));
        if (request.IsAdminPage)
        {
            var invisible = tracker.InvisibleTopics(prefix ?? "", after, topicsMax).Select(topic => new TopicEntry(topic.Topic, 0, 0));
            topics = topics
                .UnionBy(invisible, entry => entry.Topic)
                .OrderBy(entry => entry.Topic, StringComparer.Ordinal)
                .Select(entry => entry with { Invisible = tracker.ListInvisible(entry.Topic).MetaCount });
        }

        return TypedResults.Ok(new TopicPage([.. topics.Take(topicsMax)]));
    }

    private static int ParseLimit(string limit) =>
        int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number is >= 1 and <= TopicsMax
            ? number
            : throw QueryParameters.Invalid("limit", limit, $"1 to {TopicsMax}");
}

/// <param name="Topics">In ordinal order.</param>
internal sealed record TopicPage(IReadOnlyList<TopicEntry> Topics);

internal sealed record TopicEntry(string Topic, int Keys, int Metas)
{
    /// <summary>The number of invisible presences. Only the admin page gets it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Invisible { get; init; }
}
