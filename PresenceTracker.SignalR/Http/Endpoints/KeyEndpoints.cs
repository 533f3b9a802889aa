using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Looks up a key's topics and its last-seen time, and forgets that time.</summary>
internal static class KeyEndpoints
{
    public static async Task<NoContent> ForgetAsync(string? key, Tracker tracker, CancellationToken cancellationToken)
    {
        await tracker.ForgetLastSeenAsync(key ?? "", cancellationToken).ConfigureAwait(false);
        return TypedResults.NoContent();
    }

    public static async Task<Results<Ok<KeyTopicList>, ProblemHttpResult>> GetAsync(PathName key, ApiRequest request)
    {
        if (await request.NeedsApiKeyForTopicNamesAsync().ConfigureAwait(false))
        {
            return Problems.Unauthorized(request.Context.Response);
        }

        // Reject an invalid key, because an empty result would hide the mistake.
        request.Tracker.Settings.CheckKey(key.Value);
        return TypedResults.Ok(await request.ReadKeyAsync(key.Value).ConfigureAwait(false));
    }
}

/// <param name="Topics">In ordinal order.</param>
/// <param name="LastSeen">As <c>Tracker.LastSeenAsync</c>.</param>
internal sealed record KeyTopicList(string Key, IReadOnlyList<string> Topics, DateTimeOffset? LastSeen);
