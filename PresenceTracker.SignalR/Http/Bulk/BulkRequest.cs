using PresenceTracker.Owners;
using PresenceTracker.SignalR.Http.Endpoints;

namespace PresenceTracker.SignalR.Http.Bulk;

/// <summary>Tracks the presences in a request's body, in batches as its JSON objects arrive. Invalid ones are skipped.</summary>
internal sealed class BulkRequest(ApiRequest request, Owner owner, bool? isInvisible)
{
    private const int BatchMax = 1_000;

    private readonly List<TrackRequest> _batch = new(BatchMax);
    private bool _lackedRoom;

    public BulkOutcome Outcome { get; } = new();

    public async Task TrackAllAsync()
    {
        try
        {
            await foreach (var item in JsonItems.ReadAsync(request.Context.Request.Body, request.Aborted).ConfigureAwait(false))
            {
                await AddIfAllowedAsync(item).ConfigureAwait(false);
                if (_batch.Count == BatchMax)
                    await TrackBatchAsync(request.Aborted).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (_batch.Count > 0 && JsonItems.IsBodyError(failure))
        {
            // The items that were read before the error are valid, so track them.
            await TrackBatchAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await TrackBatchAsync(request.Aborted).ConfigureAwait(false);

        // Reported last, so that the renewals after the first new presence are not lost.
        if (_lackedRoom)
            Refusal.Full.Throw();
    }

    private async ValueTask AddIfAllowedAsync(JsonItem item)
    {
        var tracker = request.Tracker;
        try
        {
            var named = PresenceLine.Parse(item.Value, owner, tracker.Settings) with { IsInvisible = isInvisible };
            var track = await LeaseEndpoints.ApplyPolicyAsync(named, request).ConfigureAwait(false);

            // Validate here, because one oversized meta would make the tracker reject the whole batch.
            tracker.Settings.CheckMeta(track.Meta);
            if (await LeaseEndpoints.HasRoomForAsync(track, tracker).ConfigureAwait(false))
                _batch.Add(track);
            else
                _lackedRoom = true;
        }
        catch (PresenceException refused)
        {
            Outcome.Fail(item.Line, Refusal.Of(refused));
        }
    }

    private async Task TrackBatchAsync(CancellationToken cancellationToken)
    {
        foreach (var result in await request.Tracker.TrackOrUpdateManyAsync(_batch, cancellationToken).ConfigureAwait(false))
            Outcome.Add(result.Status);
        _batch.Clear();
    }
}
