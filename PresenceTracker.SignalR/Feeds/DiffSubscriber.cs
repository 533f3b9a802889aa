namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// A subscriber whose client receives a whole topic and then its changes, both without the client's hidden keys (users who must appear
/// offline to it). If the client is too slow or its hidden keys change, the subscriber skips batches until it can catch up with a single
/// diff. Thread-safe.
/// </summary>
internal abstract class DiffSubscriber : FeedSubscriber
{
    private readonly HiddenKeysSource _hiddenKeys;

    // After reading what is queued, the client has this version of the topic, without these keys. While it receives every batch, only the
    // number is stored, because a reference to each new view would lengthen GC pauses. See decision 22 in docs/internals/decisions.md.
    private TopicView? _seen;
    private ulong? _seenVersion;
    private HiddenKeys _hidden = HiddenKeys.None;

    protected DiffSubscriber(TopicFeed feed, HiddenKeysSource hiddenKeys)
        : base(feed)
    {
        _hiddenKeys = hiddenKeys;
        hiddenKeys.Changed += OnHiddenKeysChanged;
    }

    /// <summary>Held during <see cref="SendSnapshot"/>, <see cref="TrySendChanges"/> and <see cref="ScheduleCatchUp"/>.</summary>
    protected Lock Gate { get; } = new();

    /// <summary>Whether batches are skipped until <see cref="CatchUp"/> is called.</summary>
    protected bool IsBehind { get; private set; }

    /// <summary>The keys that the snapshot and the batches omit. Only <see cref="CatchUp"/> changes them.</summary>
    protected HiddenKeys Hidden => _hidden;

    // Null before the snapshot.
    private TopicView? Seen => _seen ?? (_seenVersion is { } version ? Feed.ViewAt(version) : null);

    public sealed override void OnSnapshot(FeedSnapshot snapshot)
    {
        lock (Gate)
        {
            _hidden = _hiddenKeys.Current;
            _seen = SendSnapshot(snapshot, _hidden);
            if (_seen.Version < Feed.View.Version)
                FallBehind(_seen);
        }
    }

    public sealed override void OnBatch(FeedBatch batch)
    {
        lock (Gate)
        {
            var seen = Seen!;
            if (IsEnded || IsBehind || batch.Since(seen) is not { } changes)
                return;

            if (TrySendChanges(changes.Without(_hidden), ref seen))
                (_seen, _seenVersion) = (null, batch.After.Version);
            else
                FallBehind(seen);
        }
    }

    /// <returns>The version of the topic that was sent, including its hidden keys.</returns>
    protected abstract TopicView SendSnapshot(FeedSnapshot snapshot, HiddenKeys hidden);

    /// <param name="seen">If only some of the changes are sent, set it to the topic after those.</param>
    /// <returns>False if there is no room for all of the changes.</returns>
    protected abstract bool TrySendChanges(FeedChanges changes, ref TopicView seen);

    /// <summary>Arranges for <see cref="CatchUp"/> to be called after the client has read what is queued.</summary>
    protected abstract void ScheduleCatchUp();

    /// <summary>Resumes the batches, and returns the diff that the client must receive before them.</summary>
    protected TopicDiff CatchUp()
    {
        (TopicView Topic, HiddenKeys Hidden) before;
        (TopicView Topic, HiddenKeys Hidden) after;
        lock (Gate)
        {
            // Feed.View is updated before a batch is delivered, so it includes every batch that was skipped. The client's first snapshot
            // can be even newer, and is then kept.
            var current = Feed.View;
            before = (_seen!, _hidden);
            after = (before.Topic.Version > current.Version ? before.Topic : current, _hiddenKeys.Current);
            (_seen, _hidden, IsBehind) = (after.Topic, after.Hidden, false);
        }

        return TopicDiff.Between(before.Hidden.Filter(before.Topic), after.Hidden.Filter(after.Topic));
    }

    protected sealed override Task StopAsync()
    {
        _hiddenKeys.Changed -= OnHiddenKeysChanged;
        return StopSendingAsync();
    }

    /// <inheritdoc cref="FeedSubscriber.StopAsync"/>
    protected abstract Task StopSendingAsync();

    private void OnHiddenKeysChanged()
    {
        lock (Gate)
        {
            if (Seen is { } seen && !IsBehind)
                FallBehind(seen);
        }
    }

    private void FallBehind(TopicView seen)
    {
        (_seen, IsBehind) = (seen, true);
        ScheduleCatchUp();
    }
}
