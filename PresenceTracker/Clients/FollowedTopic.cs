using PresenceTracker.Subscriptions;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>A <see cref="PresenceClient"/>'s copy of one topic, shared by all of its subscriptions to that topic.</summary>
internal sealed class FollowedTopic(string topic)
{
    // The parts of the snapshot that have arrived so far.
    private readonly List<PresenceEvent> _snapshotParts = [];

    public string Topic { get; } = topic;

    /// <summary>The id of the topic's subscription in the current gateway session.</summary>
    public ulong SubscriptionId { get; private set; }

    /// <summary>Whether the snapshot is still incomplete.</summary>
    public bool AwaitsSnapshot { get; private set; }

    /// <summary>The latest known presences; null until the first snapshot is complete.</summary>
    public TopicView? View { get; private set; }

    public List<Subscription> Readers { get; } = [];

    /// <summary>Starts a new gateway subscription, which begins with a snapshot.</summary>
    public void Begin(ulong subscriptionId)
    {
        SubscriptionId = subscriptionId;
        AwaitsSnapshot = true;
        _snapshotParts.Clear();
    }

    /// <returns>Whether the events are consistent with those received before.</returns>
    public bool Apply(NewsKind kind, ImmutableArray<PresenceEvent> events)
    {
        switch (kind)
        {
            case NewsKind.Change when !AwaitsSnapshot && View!.After(events) is { } after:
                Offer(new TopicDiff(View, after, events));
                return true;
            case NewsKind.PartOfState when AwaitsSnapshot:
                _snapshotParts.AddRange(events);
                return true;
            case NewsKind.EndOfState when AwaitsSnapshot:
                _snapshotParts.AddRange(events);
                return TryCompleteSnapshot();
            default:
                return false;
        }
    }

    private bool TryCompleteSnapshot()
    {
        if (TopicView.Empty(Topic, View?.Version ?? 0).After(_snapshotParts) is not { } state)
            return false;

        AwaitsSnapshot = false;
        _snapshotParts.Clear();
        if (View is null)
        {
            View = state;
            Readers.ForEach(reader => reader.Begin(state));
        }
        else
        {
            Offer(TopicDiff.Between(View, state));
        }

        return true;
    }

    private void Offer(TopicDiff diff)
    {
        View = diff.After;

        // A reader whose queue overflows subscribes again after it has drained the queue.
        Readers.RemoveAll(reader => !reader.Offer(diff));
    }
}
