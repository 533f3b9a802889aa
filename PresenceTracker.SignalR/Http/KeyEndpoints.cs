using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace PresenceTracker.SignalR.Http;

/// <summary>Looks up a key's topics and its last-seen time.</summary>
internal static class KeyEndpoints
{
    public static void MapKeys(this IEndpointRouteBuilder api) =>
        api.MapGet("keys/{key}", GetAsync)
            .AddEndpointFilter<ReadyFilter>()
            .WithName("FindKey")
            .WithSummary("Lists the topics in which a key is present, and when it was last seen.")
            .ProducesProblem(StatusCodes.Status401Unauthorized);

    private static async Task<Results<Ok<KeyTopicList>, ProblemHttpResult>> GetAsync(
        PathName key,
        Tracker tracker,
        HttpAccess access,
        HttpContext context
    )
    {
        if (await access.NeedsApiKeyForTopicNamesAsync(context))
        {
            return Problems.Unauthorized(context.Response);
        }

        // Reject an invalid key, because an empty result would hide the mistake.
        tracker.Settings.CheckKey(key.Value);
        if (await access.ReadKeyAsync(context, key.Value) is not { } topics)
            return TypedResults.Ok(new KeyTopicList(key.Value, [], LastSeen: null));

        return TypedResults.Ok(new KeyTopicList(key.Value, topics, tracker.LastSeen(key.Value)));
    }
}

/// <param name="Topics">In ordinal order.</param>
/// <param name="LastSeen">As <see cref="Tracker.LastSeen"/>.</param>
internal sealed record KeyTopicList(string Key, IReadOnlyList<string> Topics, DateTimeOffset? LastSeen);
