using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Sends a client the whole list of a topic: its state, and then diffs. When too many diffs or bytes wait for the client, it skips changes,
/// and catches up with a single diff after the client has read what is queued. Thread-safe.
/// </summary>
internal class ListSubscriber(TopicFeed feed, IFeedClient client, Outbox outbox, HiddenKeysSource hiddenKeys)
    : DiffSubscriber(feed, hiddenKeys)
{
    private readonly PresenceSource _source = new(client, outbox, feed.Metrics);

    public override bool NeedsPayloads => true;

    // The diffs that wait for the client, not counting the one being written or the queue entry that is reserved for a catch-up diff.
    public override int Queued => Math.Clamp(_source.Pending - 1, 0, QueuedMax);

    /// <summary>How many diffs can wait for the client. Subscribers share them, so this bounds what a topic keeps in memory.</summary>
    protected virtual int QueuedMax => 64;

    public override void OnFeedFailed() => _source.Abort();

    protected virtual FeedMessage StateOf(FeedSnapshot snapshot) => snapshot.State;

    protected virtual void OnLagged() => Feed.Metrics.Lagged();

    protected override TopicView SendSnapshot(FeedSnapshot snapshot, HiddenKeys hidden)
    {
        // Use the encoding that all clients share, unless it has a hidden key (a user who must appear offline to this client). It can show
        // an earlier version than the snapshot, so both are checked. The base class computes later diffs from the returned version.
        if (!hidden.PresentIn(snapshot.View).Any() && StateOf(snapshot) is var shared && !hidden.PresentIn(shared.View!).Any())
        {
            _source.Outbox.TrySend(_source, shared);
            return shared.View!;
        }

        _ = SendUnsharedAsync(() =>
        {
            var visible = snapshot.Without(hidden);
            return Task.FromResult(new UnsharedPayload(visible.View, () => StateOf(visible)));
        });
        return snapshot.View;
    }

    protected override bool TrySendChanges(FeedChanges changes, ref TopicView seen)
    {
        // Returning false schedules a catch-up. A large diff that was filtered for this client alone is left to it, to wait for memory.
        if (changes.IsUnshared && PhoenixJson.EstimateBytes(changes.Events.Select(change => change.Presence)) > SharedPayload.LargeBytes)
            return false;

        foreach (var (after, message) in IsBatched ? changes.Merged : changes.Separate)
        {
            if (message is not null && (Queued == QueuedMax || !_source.Outbox.TrySend(_source, message)))
            {
                OnLagged();
                return false;
            }

            seen = after;
        }

        return true;
    }

    protected override void ScheduleCatchUp() =>
        _ = SendUnsharedAsync(async () =>
        {
            var missed = CatchUp();
            var presences = missed.Events.Select(change => change.Presence);
            var fields = await Feed.EnrichAsync(presences.Select(presence => presence.Key)).ConfigureAwait(false);
            return new UnsharedPayload(presences, () => FeedMessage.Diff(missed.After, missed.Events, fields));
        });

    protected override Task StopSendingAsync() => _source.EndAsync();

    /// <summary>
    /// Queues a placeholder for a payload that no other client shares, and fills it once the client has read what is queued before it. A
    /// large payload first waits for memory. If the placeholder finishes before it is filled, it was discarded, and nothing is sent.
    /// </summary>
    private async Task SendUnsharedAsync(Func<Task<UnsharedPayload>> prepare)
    {
        var writer = _source.Outbox;
        if (writer.AddPlaceholder(_source) is not { } placeholder)
            return;

        var finished = placeholder.Finished!.Task;
        try
        {
            await placeholder.Reached!.Task.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (finished.IsCompleted)
                return;

            var payload = await prepare().ConfigureAwait(false);
            var bytes = PhoenixJson.EstimateBytes(payload.Presences);
            using var memory = bytes > SharedPayload.LargeBytes ? writer.Budget.OnDemandEncodings.Reserve(writer, Feed.Topic, bytes) : null;
            if (memory is not null && await Task.WhenAny(finished, memory.Task).ConfigureAwait(false) == finished)
                return;

            var message = payload.Encode();
            if (message is not null)
            {
                // A large message's memory was reserved above. Mark it, so that an event stream does not reserve it again.
                message.TryMarkMemoryReserved();
                Feed.Metrics.Encoded(message);
            }

            writer.Fill(placeholder, message);
            await finished.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            writer.Fail(failure);
        }
    }

    /// <param name="Encode">Returns null if there is nothing to send.</param>
    private sealed record UnsharedPayload(IEnumerable<Presence> Presences, Func<FeedMessage?> Encode);
}
