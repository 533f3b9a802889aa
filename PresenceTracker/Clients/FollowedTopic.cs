using PresenceTracker.Subscriptions;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>A topic that a program outside the cluster follows, for all its readers.</summary>
internal sealed class FollowedTopic(string topic)
{
    // What has come of a state that is not complete.
    private readonly List<PresenceEvent> _state = [];

    public string Topic { get; } = topic;

    /// <summary>Its present name in the session.</summary>
    public ulong Reading { get; private set; }

    /// <summary>Its state has not come in whole since it began to be read.</summary>
    public bool IsStateAwaited { get; private set; }

    /// <summary>Who is in it, as was last told; null before the first state is complete.</summary>
    public TopicView? View { get; private set; }

    public List<Subscription> Readers { get; } = [];

    /// <summary>Starts reading the topic from scratch, beginning with its state.</summary>
    public void Begin(ulong reading)
    {
        Reading = reading;
        IsStateAwaited = true;
        _state.Clear();
    }

    /// <returns>Whether the events are consistent with those received before.</returns>
    public bool Apply(NewsKind kind, ImmutableArray<PresenceEvent> events)
    {
        if (!IsStateAwaited)
        {
            return kind == NewsKind.Change && View!.After(events) is { } after && Offer(new TopicDiff(View, after, events));
        }

        _state.AddRange(events);
        return kind switch
        {
            NewsKind.PartOfState => true,
            NewsKind.EndOfState => TopicView.Empty(Topic, View?.Version ?? 0).After(_state) is { } state && Complete(state),
            _ => false,
        };
    }

    private bool Complete(TopicView state)
    {
        IsStateAwaited = false;
        _state.Clear();
        if (View is not null)
        {
            return Offer(TopicDiff.Between(View, state));
        }

        View = state;
        Readers.ForEach(reader => reader.Begin(state));
        return true;
    }

    private bool Offer(TopicDiff diff)
    {
        View = diff.After;

        // Who lags asks for the present state when it has read what came before.
        Readers.RemoveAll(reader => !reader.Offer(diff));
        return true;
    }
}
