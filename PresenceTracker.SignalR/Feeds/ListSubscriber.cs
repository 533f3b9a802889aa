using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Sends a client the whole list of a topic: its state, and then diffs. When too many diffs or bytes wait for the client, it skips changes,
/// and catches up with a single diff after the client has read what is queued. Thread-safe.
/// </summary>
internal class ListSubscriber(TopicFeed feed, IFeedClient client, Outbox outbox) : FeedSubscriber(feed)
{
    private readonly Lock _gate = new();
    private readonly PresenceSource _source = new(client, outbox, feed.Metrics);

    // The topic as the client will have it after reading what is queued.
    private TopicView? _seen;
    private bool _isBehind;

    public override bool NeedsPayloads => true;

    // Neither the write in progress nor the placeholder for catching up counts.
    public override int Queued => Math.Clamp(_source.Pending - 1, 0, QueuedMax);

    /// <summary>How many diffs can wait for the client. Subscribers share them, so this bounds what a topic keeps in memory.</summary>
    protected virtual int QueuedMax => 64;

    public override void OnSnapshot(FeedSnapshot snapshot)
    {
        var state = StateOf(snapshot);
        lock (_gate)
        {
            _seen = state.View!;
            _source.Outbox.TrySend(_source, state);
            if (_seen.Version < Feed.View.Version)
                FallBehind();
        }
    }

    public override void OnBatch(FeedBatch batch)
    {
        lock (_gate)
        {
            if (IsEnded || _isBehind || batch.Since(_seen!) is not { } changes)
                return;

            foreach (var (after, message) in IsBatched ? changes.Merged : changes.Separate)
            {
                if (message is not null && (Queued == QueuedMax || !_source.Outbox.TrySend(_source, message)))
                {
                    OnLagged();
                    FallBehind();
                    return;
                }

                _seen = after;
            }
        }
    }

    public override void OnFeedFailed() => _source.Abort();

    protected virtual FeedMessage StateOf(FeedSnapshot snapshot) => snapshot.State;

    protected virtual void OnLagged() => Feed.Metrics.Lagged();

    protected override Task StopAsync() => _source.EndAsync();

    private void FallBehind()
    {
        _isBehind = true;
        if (_source.Outbox.AddPlaceholder(_source) is { } placeholder)
            _ = CatchUpAsync(placeholder);
    }

    private async Task CatchUpAsync(OutboxEntry placeholder)
    {
        var (writer, finished) = (_source.Outbox, placeholder.Finished!.Task);
        try
        {
            await placeholder.Reached!.Task.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (finished.IsCompleted)
                return;

            var missed = SkipToCurrentView();
            var fields = await Feed.EnrichAsync(missed.Events.Select(change => change.Presence.Key));

            // This diff is not shared, so a large one is not encoded until the node has memory for it.
            var bytes = PhoenixJson.EstimateBytes(missed.Events.Select(change => change.Presence));
            using var memory = bytes > SharedPayload.LargeBytes ? writer.Budget.CatchUps.Reserve(writer, Feed.Topic, bytes) : null;
            if (memory is not null && await Task.WhenAny(finished, memory.Task) == finished)
                return;

            var diff = FeedMessage.Diff(missed.After, missed.Events, fields);
            if (diff is not null)
            {
                diff.TryClaimReservation();
                Feed.Metrics.Encoded(diff);
            }

            writer.Fill(placeholder, diff);
            await finished;
        }
        catch (Exception failure)
        {
            writer.Fail(failure);
        }
    }

    // The feed sets its view before it delivers the batch, so no change is lost. Later diffs queue up after the placeholder.
    private TopicDiff SkipToCurrentView()
    {
        TopicView before;
        TopicView after;
        lock (_gate)
        {
            (before, after) = (_seen!, Feed.View);
            (_seen, _isBehind) = (after, false);
        }

        return TopicDiff.Between(before, after);
    }
}
