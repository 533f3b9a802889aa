using PresenceTracker.Reading;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// A subscriber to all topics of one node. It applies each diff to its own list, and checks each event against the replica histories. A
/// replica is the data that one run (epoch) of a node's shard writes. A dot is the sequence number of the operation that last wrote a
/// presence.
/// </summary>
internal sealed class LawReader(PresenceSet set, Func<ReplicaId, ReplicaHistory> historyOf)
{
    private readonly SortedDictionary<string, TopicView> _views = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Dictionary<(string Ref, string Address), Presence>> _listsFromDiffs = new(
        StringComparer.Ordinal
    );
    private readonly ShardView _published = new();
    private readonly SortedSet<string> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<(ReplicaId Replica, PresenceId Id), ulong> _endedDots = [];
    private readonly HashSet<ReplicaId> _superseded = [];
    private readonly HashSet<ReplicaId> _forgotten = [];
    private ulong _version = ulong.MaxValue;

    public int EventCount { get; private set; }

    public IEnumerable<Presence> Listed => _views.Values.SelectMany(view => view);

    public IEnumerable<Presence> ListedOf(NodeId node) => Listed.Where(presence => presence.Node == node);

    /// <summary>The listed presences as sorted text, for comparing nodes.</summary>
    public string Text => string.Join(", ", Listed.Select(TextOf).Order(StringComparer.Ordinal));

    public static string TextOf(Presence presence) =>
        $"{presence.Topic}/{presence.Key}/{presence.Owner}@{presence.Node.Address}:{presence.Ref}{presence.Meta}";

    /// <summary>Marks the replica as replaced. Any later join from it fails the test.</summary>
    public void Supersede(ReplicaId replica) => _superseded.Add(replica);

    /// <summary>Forgets a purged replica, so that its presences may join again.</summary>
    public void Forget(ReplicaId replica)
    {
        _forgotten.Add(replica);
        foreach (var key in _endedDots.Keys.Where(key => key.Replica == replica).ToList())
        {
            _endedDots.Remove(key);
        }
    }

    public void Read(ChangeBatch batch)
    {
        Assert.True(
            _version == ulong.MaxValue || batch.Version == _version + (batch.IsEmpty ? 0UL : 1UL),
            "The version must increase by one for each non-empty batch."
        );
        _version = batch.Version;
        foreach (var diff in batch.Diffs)
        {
            Apply(diff);
        }

        CheckKeys(batch);
    }

    private void CheckKeys(ChangeBatch batch)
    {
        var before = _keys.Where(IsPresent).ToList();
        var changed = _published.Publish(batch);
        _keys.UnionWith(batch.Diffs.SelectMany(diff => diff.After.Keys));
        foreach (var key in _keys)
        {
            var isCorrect = _views
                .Values.Where(view => view.Contains(key))
                .Select(view => view.Topic)
                .SequenceEqual(_published.Keys.TopicsOf(key, TopicsByKey.HashOf(key)));
            Assert.True(isCorrect, "The index of topics by key differs from the topic views.");
        }

        var now = _keys.Where(IsPresent).ToList();
        var expected = now.Except(before).Select(key => (key, true)).Concat(before.Except(now).Select(key => (key, false)));
        Assert.Equal(expected.Order(), changed.Order());
    }

    private bool IsPresent(string key) => _published.Keys.Contains(key, TopicsByKey.HashOf(key));

    private void Apply(TopicDiff diff)
    {
        var before = _views.GetValueOrDefault(diff.Topic, TopicView.Empty(diff.Topic));
        Assert.True(
            ReferenceEquals(before, diff.Before) || (before.MetaCount == 0 && diff.Before.MetaCount == 0),
            "A diff does not start where the previous one ended."
        );
        Assert.True(diff.After.Version > diff.Before.Version, "A diff did not increase the version.");
        if (!_listsFromDiffs.TryGetValue(diff.Topic, out var listFromDiffs))
        {
            _listsFromDiffs[diff.Topic] = listFromDiffs = [];
        }

        foreach (var change in diff.Events)
        {
            EventCount++;
            Apply(listFromDiffs, change);
        }

        _views[diff.Topic] = diff.After;
        Assert.Equal(listFromDiffs.Count, diff.After.Count());
        Assert.Equal(listFromDiffs.Count, diff.After.MetaCount);
        Assert.Equal(listFromDiffs.Values.Select(presence => presence.Key).Distinct().Count(), diff.After.KeyCount);
        foreach (var presence in diff.After)
        {
            var isInListFromDiffs =
                listFromDiffs.TryGetValue((presence.Ref, presence.Node.Address), out var known) && known.LooksSameToReaders(presence);
            Assert.True(isInListFromDiffs, "Applying the diffs does not produce the list.");
        }
    }

    private void Apply(Dictionary<(string Ref, string Address), Presence> listFromDiffs, PresenceEvent change)
    {
        if (change.Kind == PresenceEventKind.Joined)
        {
            CheckJoin(change.Presence);
        }
        else if (change.Kind == PresenceEventKind.Updated)
        {
            CheckUpdate(change.Previous!, change.Presence);
        }
        else
        {
            CheckLeave(change.Presence, change.Reason);
        }

        if ((change.Kind == PresenceEventKind.Left ? change.Presence : change.Previous) is { } previous)
        {
            var isListed = listFromDiffs.Remove((previous.Ref, previous.Node.Address), out var known) && known.LooksSameToReaders(previous);
            Assert.True(isListed, "An update or leave refers to a presence that is not listed.");
        }

        if (change.Kind != PresenceEventKind.Left)
        {
            var isNew = listFromDiffs.TryAdd((change.Presence.Ref, change.Presence.Node.Address), change.Presence);
            Assert.True(isNew, "A ref is listed twice.");
        }
    }

    private void CheckJoin(Presence presence)
    {
        Assert.DoesNotContain(presence.Replica, _superseded);
        if (_endedDots.TryGetValue((presence.Replica, presence.Id), out var ended))
        {
            var isNew = historyOf(presence.Replica).WasEnded(presence.Id, ended, presence.Dot);
            Assert.True(isNew, "A presence left and rejoined without having been untracked.");
        }
    }

    private void CheckUpdate(Presence previous, Presence presence)
    {
        Assert.Equal(previous.Id, presence.Id);
        if (previous.Replica == presence.Replica && !_forgotten.Contains(presence.Replica))
        {
            Assert.True(previous.Dot < presence.Dot, "An update went back to an earlier dot.");
        }
    }

    private void CheckLeave(Presence presence, LeaveReason reason)
    {
        // These leaves have no removal in the history: the node is gone, a leave grace was cut short, or a new epoch lacks the presence.
        var isOnlyHidden =
            reason is LeaveReason.NodeDown or LeaveReason.NodeLeft
            || (reason == LeaveReason.Replaced && presence.LeaveGrace > TimeSpan.Zero)
            || (reason == LeaveReason.Unobserved && set.PositionOf(presence.Replica) is null);
        if (!isOnlyHidden)
        {
            var isEnded = historyOf(presence.Replica).WasEnded(presence.Id, presence.Dot, ulong.MaxValue);
            Assert.True(isEnded, "A presence left without having been untracked.");
            _endedDots[(presence.Replica, presence.Id)] = presence.Dot;
        }
    }
}
