using System.Text.Json;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.Load;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Lets a backend track a presence for a user. It stays listed while the backend renews its lease through any node.</summary>
internal static class LeaseEndpoints
{
    public static async Task<IResult> TrackAsync(
        PathName topic,
        PathName key,
        string? lease,
        string? owner,
        string? invisible,
        ApiRequest request
    )
    {
        var leaseOwner = QueryParameters.ParseLease(lease, owner);
        var isInvisible = QueryParameters.ParseFlag(invisible, "invisible");
        var limit = new BodyLimit("meta", request.Tracker.Settings.MetaBytesMax, "presence.limits.meta");
        var body = await RequestBody.ReadTextAsync(request.Context, limit).ConfigureAwait(false);
        var meta = body.Length > 0 ? Metas.Parse(body) : Meta.Empty;
        var named = new TrackRequest(topic.Value, key.Value, leaseOwner, meta) { IsInvisible = isInvisible, KeepsMeta = body is [] };
        await request.WaitForBansAsync().ConfigureAwait(false);
        var track = await ApplyPolicyAsync(named, request).ConfigureAwait(false);
        if (!await HasRoomForAsync(track, request.Tracker).ConfigureAwait(false))
            Refusal.Full.Throw();
        var result = await request.Tracker.TrackOrUpdateAsync(track, request.Aborted).ConfigureAwait(false);
        return new JsonBody(JsonText.Of(new TrackedRef(result.Ref!).WriteTo), "application/json; charset=utf-8");
    }

    /// <summary>Checks the bans, and lets the authorizer stamp the meta and hide the presence. It never reveals a hidden one.</summary>
    public static async ValueTask<TrackRequest> ApplyPolicyAsync(TrackRequest track, ApiRequest request)
    {
        var (topic, key, caller, aborted) = (track.Topic, track.Key, request.Caller, request.Aborted);
        Bans.Check(request.Tracker, topic, key);
        var meta = await request.Policy.StampMetaAsync(caller, topic, key, track.Meta, aborted).ConfigureAwait(false);
        var hides = track.IsInvisible == true || await request.Policy.IsInvisibleAsync(caller, topic, key, aborted).ConfigureAwait(false);
        return track with { Meta = meta, IsInvisible = hides ? true : track.IsInvisible, CanFailOver = true };
    }

    /// <summary>A node near its memory limit still renews and updates leases, but accepts no new ones.</summary>
    public static ValueTask<bool> HasRoomForAsync(TrackRequest track, Tracker tracker) =>
        tracker.Protection.Latest.Heap != HeapState.HasRoom && tracker.GetAllByKey(track.Topic, track.Key, track.Owner.Id).Count > 0
            ? new(true)
            : tracker.Protection.TryAdmitAsync();

    public static async Task<Results<NoContent, ProblemHttpResult>> UntrackAsync(
        PathName topic,
        PathName key,
        string? owner,
        ApiRequest request
    )
    {
        // Rejects reserved topics. On a node of 0.14, untracking in one of them would lift a ban.
        if (!request.HasApiKey)
            Bans.Check(request.Tracker, topic.Value, key: null);
        var leaseOwner = QueryParameters.ParseLease(lease: null, owner);
        var result = await request.Tracker.UntrackAsync(topic.Value, key.Value, leaseOwner, request.Aborted).ConfigureAwait(false);
        return result.Status switch
        {
            TrackStatus.NotTracked => new Refusal(
                PresenceErrorCode.NotFound,
                $"The owner {leaseOwner.Id} has no presence for this key in this topic."
            ).ToProblem(request.Context.Response),

            // The presence may have been removed anyway, in which case the retry returns 404.
            TrackStatus.Unanswered => new Refusal(
                PresenceErrorCode.Timeout,
                "The node that holds the presence did not answer within 1 s. Retry the request."
            ).ToProblem(request.Context.Response),
            _ => TypedResults.NoContent(),
        };
    }
}

/// <param name="Ref">The presence's ref, as its readers see it in phx_ref.</param>
internal sealed record TrackedRef(string Ref)
{
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("ref"u8, Ref);
        json.WriteEndObject();
    }
}
