using System.Globalization;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Lists the topics. A topic name can reveal which users talk to each other, so this endpoint is for backends, which pass on only what
/// their users may see.
/// </summary>
internal static class TopicListEndpoint
{
    private const int TopicsMax = 1_000;

    private static readonly string[] ReservedTopics = [Tracker.HandlersTopic, Tracker.BansTopic];

    /// <param name="namePrefix">A prefix for the endpoint name, which must be unique within an application.</param>
    public static void MapTopicList(this IEndpointRouteBuilder api, string namePrefix = "") =>
        api.MapGet("topics", GetAsync)
            .AddEndpointFilter<ReadyFilter>()
            .WithName(namePrefix + "ListTopics")
            .WithSummary("Lists the topics that have presences, with their counts, in ordinal order.");

    /// <param name="after">The last topic of the previous page.</param>
    private static async Task<Ok<TopicPage>> GetAsync(
        string? prefix,
        string? after,
        string? limit,
        Tracker tracker,
        HttpAccess access,
        HttpContext context
    )
    {
        var topicsMax = limit is null ? TopicsMax : ParseLimit(limit);
        var hidden = await access.HiddenKeysAsync(context).ConfigureAwait(false);

        // Reserved topics and those whose keys must all appear offline to the caller are left out. Fetch extra ones, because a short page
        // would look like the last.
        var topics = tracker
            .Topics(prefix ?? "", after, topicsMax + ReservedTopics.Length + hidden.Sum(key => tracker.TopicsOf(key).Count))
            .Select(hidden.Filter)
            .Where(topic => topic.KeyCount > 0 && !ReservedTopics.Contains(topic.Topic))
            .Select(topic => new TopicEntry(topic.Topic, topic.KeyCount, topic.MetaCount));
        if (HttpAccess.IsAdminPage(context))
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
