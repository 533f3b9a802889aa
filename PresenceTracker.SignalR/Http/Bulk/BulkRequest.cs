using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>Tracks the presences in a request's body, in batches as its JSON objects arrive. Invalid ones are skipped.</summary>
internal sealed class BulkRequest(ApiRequest request, Owner owner, bool isInvisible)
{
    private const int BatchMax = 1_000;

    private readonly List<TrackRequest> _batch = new(BatchMax);
    private bool _lackedRoom;

    public BulkOutcome Outcome { get; } = new();

    public async Task TrackAllAsync()
    {
        try
        {
            var body = await BodyText.OpenAsync(request.Context, JsonItems.Limit).ConfigureAwait(false);
            await foreach (var item in JsonItems.ReadAsync(body, request.Aborted).ConfigureAwait(false))
            {
                if (item.Error is null)
                    await AddIfAllowedAsync(item).ConfigureAwait(false);
                else
                    Outcome.Fail(item.Line, Refusal.Invalid(item.Error));

                if (_batch.Count == BatchMax)
                    await TrackBatchAsync(request.Aborted).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (_batch.Count > 0 && JsonItems.IsBodyError(failure))
        {
            // The items before the error are valid, so track them.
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
        var (tracker, policy, aborted) = (request.Tracker, request.Policy, request.Aborted);
        try
        {
            var track = PresenceLine.Parse(item.Utf8, owner, tracker.Settings);
            var (topic, key) = (track.Topic, track.Key);
            Bans.Check(tracker, topic, key);
            var caller = request.Caller;
            var meta = await policy.StampMetaAsync(caller, topic, key, track.Meta, aborted).ConfigureAwait(false);
            var isHidden = isInvisible || await policy.IsInvisibleAsync(caller, topic, key, aborted).ConfigureAwait(false);

            // Validate here, because one oversized meta would make the tracker reject the whole batch.
            tracker.Settings.CheckMeta(meta);
            if (await LeaseEndpoints.HasRoomForAsync(track, tracker).ConfigureAwait(false))
                _batch.Add(track with { Meta = meta, IsInvisible = isHidden, CanFailOver = true });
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
