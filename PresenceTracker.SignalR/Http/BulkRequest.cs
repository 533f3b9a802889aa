using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>Tracks the presences in a request's body, in batches as its JSON objects arrive. Invalid ones are skipped.</summary>
internal sealed class BulkRequest(Tracker tracker, AccessPolicy policy, HttpContext context, Owner owner, bool isInvisible)
{
    private const int BatchMax = 1_000;

    private readonly List<TrackRequest> _batch = new(BatchMax);

    public BulkOutcome Outcome { get; } = new();

    public async Task TrackAllAsync()
    {
        try
        {
            var body = await BodyText.OpenAsync(context, JsonItems.Limit).ConfigureAwait(false);
            await foreach (var item in JsonItems.ReadAsync(body, context.RequestAborted).ConfigureAwait(false))
            {
                if (PresenceLine.TryParse(item, owner, tracker.Settings, out var request, out var error))
                    await AddIfAllowedAsync(request, item.Line).ConfigureAwait(false);
                else
                    Outcome.Fail(item.Line, error);

                if (_batch.Count == BatchMax)
                    await TrackBatchAsync(context.RequestAborted).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (_batch.Count > 0 && JsonItems.IsBodyError(failure))
        {
            // The items before the error are valid, so track them.
            await TrackBatchAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await TrackBatchAsync(context.RequestAborted).ConfigureAwait(false);
    }

    private async ValueTask AddIfAllowedAsync(TrackRequest request, int line)
    {
        var (topic, key, aborted) = (request.Topic, request.Key, context.RequestAborted);
        try
        {
            Bans.Check(tracker, topic, key);
            var caller = HttpAccess.CallerOf(context);
            var meta = await policy.StampMetaAsync(caller, topic, key, request.Meta, aborted).ConfigureAwait(false);
            var isHidden = isInvisible || await policy.IsInvisibleAsync(caller, topic, key, aborted).ConfigureAwait(false);

            // Validate here, because one oversized meta would make the tracker reject the whole batch.
            tracker.Settings.CheckMeta(meta);
            _batch.Add(request with { Meta = meta, IsInvisible = isHidden });
        }
        catch (PresenceException refused)
        {
            Outcome.Fail(line, Refusal.Of(refused));
        }
    }

    private async Task TrackBatchAsync(CancellationToken cancellationToken)
    {
        foreach (var result in await tracker.TrackOrUpdateManyAsync(_batch, cancellationToken).ConfigureAwait(false))
            Outcome.Add(result.Status);
        _batch.Clear();
    }
}
