using System.Globalization;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Lets backends and operators ban users.</summary>
internal static class BanEndpoints
{
    private const int ListedMax = 1_000;

    public static IEnumerable<BanRow> Find(Func<string, bool> matches, Tracker tracker) =>
        tracker.FindBans(matches).Select(found => new BanRow(found.Key, found.Ban.Topic, found.Ban.Until, found.Ban.Reason));

    public static Ok<BanList> List(string? key, Tracker tracker)
    {
        var bans = Find(banned => key is null || banned == key, tracker).ToList();
        return TypedResults.Ok(new BanList(bans.Count, [.. bans.Take(ListedMax)]));
    }

    public static async Task<Ok<EndedPresences>> BanAsync(string? key, string? seconds, string? topic, string? reason, ApiRequest request)
    {
        if (!int.TryParse(seconds, NumberStyles.None, CultureInfo.InvariantCulture, out var count) || count == 0)
        {
            throw QueryParameters.Invalid("seconds", seconds ?? "missing", $"a whole number from 1 to {int.MaxValue}");
        }

        var (banned, duration) = (ValidatedKey(key, topic, request.Tracker), TimeSpan.FromSeconds(count));

        // A node that does not answer now enforces the ban as soon as it learns of it.
        var result = await request.Tracker.BanAsync(banned, duration, reason ?? "", topic, request.Aborted).ConfigureAwait(false);
        return TypedResults.Ok(new EndedPresences(result.Count));
    }

    public static async Task<NoContent> UnbanAsync(string? key, string? topic, Tracker tracker, CancellationToken cancellationToken)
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
