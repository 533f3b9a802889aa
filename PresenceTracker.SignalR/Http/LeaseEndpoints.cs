using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.SignalR.Http;

/// <summary>Lets a backend track a presence for a user. It stays listed while the backend renews its lease through any node.</summary>
internal static class LeaseEndpoints
{
    public static void MapLeases(this IEndpointRouteBuilder writes)
    {
        writes
            .MapPut("topics/{topic}/presences/{key}", TrackAsync)
            .WithName("TrackPresence")
            .WithSummary("Tracks a key in a topic for the duration of a lease, or renews the lease. The body is the meta, a JSON object.")
            .Accepts<JsonObject>(isOptional: true, "application/json", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge);
        writes
            .MapDelete("topics/{topic}/presences/{key}", UntrackAsync)
            .WithName("UntrackPresence")
            .WithSummary("Removes a key's presence from a topic. Only the presence that was tracked with the same 'owner' is removed.")
            .ProducesProblem(StatusCodes.Status404NotFound)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
    }

    private static async Task<Ok<TrackedRef>> TrackAsync(
        PathName topic,
        PathName key,
        string? lease,
        string? owner,
        string? invisible,
        Tracker tracker,
        AccessPolicy policy,
        HttpAccess access,
        HttpContext context
    )
    {
        var leaseOwner = LeaseOwner.Parse(lease, owner);
        var limit = new BodyLimit("meta", tracker.Settings.MetaBytesMax, "presence.limits.meta");
        var body = await RequestBody.ReadTextAsync(context, limit).ConfigureAwait(false);
        var meta = body.Length > 0 ? Metas.Parse(body) : Meta.Empty;
        await access.WaitForBansAsync(context).ConfigureAwait(false);
        Bans.Check(tracker, topic.Value, key.Value);
        var (caller, aborted) = (HttpAccess.CallerOf(context), context.RequestAborted);
        meta = await policy.StampMetaAsync(caller, topic.Value, key.Value, meta, aborted).ConfigureAwait(false);
        var isInvisible =
            QueryParameters.IsSet(invisible, "invisible")
            || await policy.IsInvisibleAsync(caller, topic.Value, key.Value, aborted).ConfigureAwait(false);
        var request = new TrackRequest(topic.Value, key.Value, leaseOwner, meta) { IsInvisible = isInvisible };
        var result = await tracker.TrackOrUpdateAsync(request, aborted).ConfigureAwait(false);
        return TypedResults.Ok(new TrackedRef(result.Ref!));
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> UntrackAsync(
        PathName topic,
        PathName key,
        string? owner,
        Tracker tracker,
        HttpAccess access,
        HttpContext context
    )
    {
        // Rejects reserved topics. Bans are stored as presences in one of them, so untracking there would lift a ban.
        if (!access.HasApiKey(context))
            Bans.Check(tracker, topic.Value, key: null);
        var leaseOwner = LeaseOwner.Parse(lease: null, owner);
        var result = await tracker.UntrackAsync(topic.Value, key.Value, leaseOwner, context.RequestAborted).ConfigureAwait(false);
        return result.Status switch
        {
            TrackStatus.NotTracked => new Refusal(
                PresenceErrorCode.NotFound,
                $"The owner {leaseOwner.Id} has no presence for this key in this topic."
            ).ToProblem(context.Response),

            // The presence may have been removed anyway, in which case the retry returns 404.
            TrackStatus.Unanswered => new Refusal(
                PresenceErrorCode.Timeout,
                "The node that holds the presence did not answer within 1 s. Retry the request."
            ).ToProblem(context.Response),
            _ => TypedResults.NoContent(),
        };
    }
}

/// <param name="Ref">The presence's ref, as its readers see it in phx_ref.</param>
internal sealed record TrackedRef(string Ref);
