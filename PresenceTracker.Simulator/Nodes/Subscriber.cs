namespace PresenceTracker.Simulator.Nodes;

/// <summary>A reader that builds its list only from its initial snapshot and the diffs that follow.</summary>
internal sealed class Subscriber(string topic)
{
    private readonly PresenceFold<Presence> _fold = new();

    // The same presences, by reference. This speeds up the comparison with the list after each diff, because the list mostly holds the same
    // objects.
    private readonly LookupSet<Presence> _instances = new(ReferenceEqualityComparer.Instance);

    public string Topic { get; } = topic;

    public bool HasBegun { get; private set; }

    /// <summary>Whether the shard crashed before it took the subscription.</summary>
    public bool HasFailed { get; private set; }

    public int Count => _fold.Count;

    /// <summary>The presences that the reader believes to be present, by ref.</summary>
    public IEnumerable<Presence> Presences => _fold.Present.Select(entry => entry.Value);

    /// <summary>
    /// Whether the reader holds this presence or an equal one. After a crash of the shard the object may differ,
    /// because a new epoch changes the dot without an event.
    /// </summary>
    public bool Contains(Presence presence) =>
        _instances.TryGet(presence, out _)
        || (
            _fold.TryGet(presence.Ref, out var folded)
            && folded.Id == presence.Id
            && folded.Meta.Utf8.Span.SequenceEqual(presence.Meta.Utf8.Span)
        );

    public void Failed() => HasFailed = true;

    public void Begin(TopicView view)
    {
        HasBegun = true;
        foreach (var presence in view)
        {
            Join(presence);
        }
    }

    public void Apply(TopicDiff diff)
    {
        foreach (var change in diff.Events)
        {
            Apply(change);
        }
    }

    public void Apply(PresenceEvent change)
    {
        if (change.Kind != PresenceEventKind.Joined)
        {
            // After a crash of the shard, the leaving presence may be a different object from the one that joined.
            _instances.Remove(_fold.Leave((change.Previous ?? change.Presence).Ref));
        }

        if (change.Kind != PresenceEventKind.Left)
        {
            Join(change.Presence);
        }
    }

    private void Join(Presence presence)
    {
        _fold.Join(presence.Ref, presence);
        _instances.Add(presence);
    }
}
