using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Turns one shard's subscription into the events of an <c>EveryNode</c> or <c>OwnNode</c> handler.</summary>
/// <param name="self">This node's address. Its id can change while it runs.</param>
internal sealed class ShardEvents(ShardSubscription subscription, PresenceHandlerScope scope, string self)
{
    private readonly KnownPresences _known = new(scope == PresenceHandlerScope.OwnNode ? self : null);
    private bool _hasEnded;

    /// <summary>Returns a join for each presence that this node held before the subscription.</summary>
    public IEnumerable<HandlerEvent> TakeFirstJoins() => HandlerEvent.Joins(subscription.TakeSnapshot(), self);

    /// <returns>The events of the next diff; null if none is queued.</returns>
    public IEnumerable<HandlerEvent>? TryRead() =>
        !_hasEnded && subscription.TryRead(out var diff) ? diff.Topics.SelectMany(topic => EventsOf(topic, diff.At)) : null;

    /// <summary>Like <see cref="TryRead"/>, but follows the last diff with a leave for every presence, because the cluster ends.</summary>
    public IEnumerable<HandlerEvent>? TryReadToEnd(DateTimeOffset now)
    {
        if (TryRead() is { } events)
            return events;
        if (_hasEnded)
            return null;

        _hasEnded = true;
        return subscription.ReaderState.Topics.Values.SelectMany(topic => LastLeavesOf(topic, now));
    }

    private IEnumerable<HandlerEvent> LastLeavesOf(TopicView topic, DateTimeOffset at)
    {
        if (HandlerEvent.IsInternal(topic.Topic))
            return [];

        var leaves = topic.Keys.SelectMany(key => KeyEvent.LeavesWithNode(topic.GetByKey(key), at.ToUnixTimeMilliseconds()));
        return _known.Apply(TopicDiff.Between(topic, TopicView.Empty(topic.Topic)), leaves.Select(HandlerEvent.Of));
    }

    private IEnumerable<HandlerEvent> EventsOf(TopicDiff topic, DateTimeOffset at) =>
        _known.Apply(topic, scope == PresenceHandlerScope.EveryNode ? HandlerEvent.Of(topic, at) : HandlerEvent.OfNode(topic, at, self));
}
