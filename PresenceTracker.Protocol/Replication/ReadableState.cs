using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The state that readers of a shard see: a view for each topic. It changes step by step within a turn, and is published when the turn ends. Each change
/// records its own event, so a diff never comes from comparing views.
/// </summary>
internal sealed class ReadableState(ulong version)
{
    // Few turns change more topics than this, or have more events in one topic. Memory beyond this limit is not kept for reuse.
    private const int KeptMax = 1_000;

    // Only the first topic of a turn keeps a long list of events, because a busy topic often has a turn to itself. The others keep this many.
    private const int EventsKeptMax = 16;

    // A TopicView, or a TopicTurn while this turn changes the topic. One table, because each look-up hashes the name again.
    private readonly LookupTable<string, object> _topics = new();

    // First the topics of this turn, in the order of their first change, then spare objects from earlier turns. So most turns need no new ones.
    private readonly List<TopicTurn> _turns = [];
    private int _turnCount;
    private object _mark = new();

    public ulong Version { get; private set; } = version;

    /// <summary>The presences of a key in a topic, this turn's changes included.</summary>
    public KeyPresences GetByKey(string topic, string key) =>
        !_topics.TryGet(topic, out var known) ? default
        : known is TopicTurn turn ? turn.Topic.GetByKey(key)
        : ((TopicView)known).GetByKey(key);

    public void Join(Presence presence)
    {
        var turn = TurnOf(presence.Topic);
        turn.Topic.Add(presence);
        turn.Events.Add(PresenceEvent.Joined(presence));
    }

    /// <param name="text">The reason text for <see cref="LeaveReason.Removed"/>.</param>
    public void Leave(Presence presence, LeaveReason reason, string? text = null)
    {
        var turn = TurnOf(presence.Topic);
        turn.Topic.Remove(presence);
        turn.Events.Add(PresenceEvent.Left(presence, reason) with { ReasonText = text });
    }

    /// <summary>Replaces a presence in one step, so that no reader sees a gap. There is no event if both presences look the same to readers.</summary>
    public void Exchange(Presence previous, Presence presence)
    {
        var turn = TurnOf(presence.Topic);
        turn.Topic.Remove(previous);
        turn.Topic.Add(presence);
        if (presence.ReadsLike(previous))
        {
            (turn.Exchanged ??= []).Add(presence);
        }
        else
        {
            turn.Events.Add(PresenceEvent.Updated(previous, presence));
        }
    }

    public Turn CompleteTurn()
    {
        if (_turnCount == 0)
        {
            return new Turn(Version, []);
        }

        Version++;
        var diffs = new TopicDiff[_turnCount];
        for (var i = 0; i < diffs.Length; i++)
        {
            var diff = diffs[i] = _turns[i].Complete(Version);
            if (diff.After.MetaCount == 0)
            {
                _topics.Remove(diff.Topic);
            }
            else
            {
                _topics[diff.Topic] = diff.After;
            }
        }

        _turnCount = 0;
        _mark = new object();
        if (_turns.Count > KeptMax) _turns.RemoveRange(KeptMax, _turns.Count - KeptMax);
        return new Turn(Version, ImmutableCollectionsMarshal.AsImmutableArray(diffs));
    }

    private TopicTurn TurnOf(string topic)
    {
        ref var known = ref _topics.PlaceOf(topic);
        if (known is TopicTurn begun) return begun;

        if (_turnCount == _turns.Count) _turns.Add(new TopicTurn(_turnCount == 0 ? KeptMax : EventsKeptMax));
        var turn = _turns[_turnCount++];
        turn.Begin((TopicView?)known ?? TopicView.Empty(topic, Version), _mark);
        known = turn;
        return turn;
    }

    /// <summary>The changes of one turn in one topic. Later turns reuse the object.</summary>
    private sealed class TopicTurn(int eventsKeptMax)
    {
        private static readonly TopicView Nothing = TopicView.Empty("");

        private TopicView _before = Nothing;

        public TopicEditor Topic { get; } = new();

        public List<PresenceEvent> Events { get; } = new(1);

        /// <summary>Null if there are none, which is the usual case.</summary>
        public List<Presence>? Exchanged { get; set; }

        public void Begin(TopicView before, object? mark)
        {
            _before = before;
            Topic.Begin(before, mark);
        }

        public TopicDiff Complete(ulong version)
        {
            var diff = new TopicDiff(_before, Topic.Complete(version), [.. Events]) { Exchanged = Exchanged is null ? [] : [.. Exchanged] };
            Begin(Nothing, mark: null);
            Exchanged = null;
            Events.Clear();
            if (Events.Capacity > eventsKeptMax) Events.Capacity = 0;
            return diff;
        }
    }
}
