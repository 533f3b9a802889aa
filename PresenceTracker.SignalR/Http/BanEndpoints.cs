using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace PresenceTracker.SignalR.Http;

/// <summary>Lets backends and operators ban users.</summary>
internal static class BanEndpoints
{
    private const int ListedMax = 1_000;

    /// <param name="namePrefix">The prefix of the endpoints' names, which must be unique in an application.</param>
    public static void MapBans(this IEndpointRouteBuilder api, string namePrefix = "")
    {
        api.MapGet("bans", List)
            .AddEndpointFilter<ReadyFilter>()
            .WithName(namePrefix + "ListBans")
            .WithMetadata(OverridableRoutes.Metadata)
            .WithSummary("Lists up to 1,000 active bans, optionally only those of one key.");
        api.MapPut("bans", BanAsync)
            .AddEndpointFilter<ReadyFilter>()
            .WithName(namePrefix + "Ban")
            .WithMetadata(OverridableRoutes.Metadata)
            .WithSummary("Bans a key for a number of seconds, from one topic or from all, and disconnects it.");
        api.MapDelete("bans", UnbanAsync)
            .AddEndpointFilter<ReadyFilter>()
            .WithName(namePrefix + "Unban")
            .WithMetadata(OverridableRoutes.Metadata)
            .WithSummary("Lifts a key's ban from the given topic. If no topic is given, lifts the ban that covers all topics.");
    }

    public static IEnumerable<BanRow> Find(Func<string, bool> matches, Tracker tracker) =>
        tracker
            .FindBans(matches)
            .Select(found => new BanRow(found.Key, found.Ban.Topic, found.Ban.Until, found.Ban.Reason))
            .OrderBy(row => row.Key, StringComparer.Ordinal)
            .ThenBy(row => row.Topic, StringComparer.Ordinal);

    private static Ok<BanList> List(string? key, Tracker tracker)
    {
        var bans = Find(banned => key is null || banned == key, tracker).ToList();
        return TypedResults.Ok(new BanList(bans.Count, [.. bans.Take(ListedMax)]));
    }

    private static async Task<Ok<EndedPresences>> BanAsync(
        string? key,
        string? seconds,
        string? topic,
        string? reason,
        Tracker tracker,
        CancellationToken cancellationToken
    )
    {
        if (!int.TryParse(seconds, NumberStyles.None, CultureInfo.InvariantCulture, out var duration) || duration == 0)
        {
            throw QueryParameters.Invalid("seconds", seconds ?? "missing", $"a whole number from 1 to {int.MaxValue}");
        }

        // A node that does not answer now enforces the ban as soon as it learns of it.
        var result = await tracker
            .BanAsync(ValidatedKey(key, topic, tracker), TimeSpan.FromSeconds(duration), reason ?? "", topic, cancellationToken)
            .ConfigureAwait(false);
        return TypedResults.Ok(new EndedPresences(result.Count));
    }

    private static async Task<NoContent> UnbanAsync(string? key, string? topic, Tracker tracker, CancellationToken cancellationToken)
    {
        await tracker.UnbanAsync(ValidatedKey(key, topic, tracker), topic, cancellationToken).ConfigureAwait(false);
        return TypedResults.NoContent();
    }

    // An empty topic must not widen a ban to all topics.
    private static string ValidatedKey(string? key, string? topic, Tracker tracker)
    {
        if (topic is not null)
            tracker.Settings.CheckTopic(topic);
        tracker.Settings.CheckKey(key ?? "");
        return key!;
    }
}

/// <param name="Topic">Null for a ban from all topics.</param>
internal sealed record BanRow(string Key, string? Topic, DateTimeOffset Until, string Reason);

/// <param name="Count">The number of bans. At most 1,000 are listed.</param>
internal sealed record BanList(int Count, IReadOnlyList<BanRow> Bans);
