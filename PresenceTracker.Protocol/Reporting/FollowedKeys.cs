namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Remembers what this node has recently reported to the receiver (a webhook or handler) about each key (a user in a topic), and resends
/// the state of keys that the receiver may have wrong. A <em>key change</em> is a key's first join or last leave, and a key is listed while
/// it is in <c>topics</c>. The receiver skips event ids that it knows. A change normally has a shared id, which all reporting nodes
/// (reporters) derive alike, so that it counts once. An event with a unique id cannot be mistaken for a duplicate.
/// </summary>
/// <remarks>
/// <para>A key is <em>followed</em> while it is in <c>_byKey</c>. This node then reports its next changes, even if its topic is assigned to
/// another reporter, because only this node knows what it has sent. A followed key can have two marks:</para>
/// <para><em>Disputed</em>: another node may have reported it too. The two may see its next changes in different orders, so the receiver
/// could skip a shared id and keep the opposite state. Those changes therefore get unique ids.</para>
/// <para><em>Needs correction</em>: the receiver may be wrong already. <see cref="Correct"/> queues its state with unique ids.</para>
/// <para>A key is <em>forgotten</em> once its last change is stable (seen by every reporter). Its last report is kept for a minute, because
/// this node may only then learn of another reporter, and need to correct the key after all.</para>
/// </remarks>
internal sealed class FollowedKeys(long bytesMax, ReportingClock clock, EventDispatch dispatch, SortedDictionary<string, TopicView> topics)
{
    private static readonly TimeSpan ForgottenAreKeptFor = TimeSpan.FromMinutes(1);

    private readonly Queue<(KeyEvent Last, MonotonicTime At)> _forgotten = [];
    private readonly LookupTable<(string Topic, string Key), LinkedListNode<Key>> _byKey = new();
    private readonly LinkedList<Key> _byAge = [];
    private List<Key> _toCorrect = [];

    /// <summary>A key was dropped for lack of memory. Passes its topic, and whether it needed a correction and was disputed.</summary>
    public event Action<string, bool, bool>? Evicted;

    public long Bytes { get; private set; }

    public MonotonicTime? LastChangedAt => _byAge.Last?.Value.ChangedAt;

    public MonotonicTime? LastEvictedAt { get; private set; }

    public bool HasCorrections => _toCorrect.Count > 0;

    public IEnumerable<KeyEvent> LastEvents => _byAge.Select(key => key.Last);

    public bool Contains(Presence presence) => Find(presence) is not null;

    public bool IsDisputed(Presence presence) => Find(presence) is { IsDisputed: true };

    /// <summary>Whether this node only presumed the key's last leave, as when its node went down, so the key may return.</summary>
    public bool WasInferredGone(Presence presence) => Find(presence) is { Last.IsInferredLeave: true };

    /// <summary>Whether the event is a key change that still holds: a join of a listed key, or a leave of an unlisted one.</summary>
    public bool IsCurrent(KeyEvent report) => report.ChangesKey && report.IsLeave != IsListed(report.Presence);

    /// <summary>Records a key change that this node reports as it sees it.</summary>
    /// <param name="mayOthersReport">Whether another node may report the same change.</param>
    public void Report(KeyEvent report, bool usesUniqueId, bool mayOthersReport)
    {
        var isKnown = Contains(report.Presence);
        var key = Touch(report);
        // An event with a unique id always takes effect, so it also serves as the correction.
        (key.WasReportedWithUniqueId, key.MayBeSkipped) = (usesUniqueId, isKnown && !usesUniqueId);
        key.IsDisputed |= usesUniqueId || mayOthersReport;
        key.NeedsCorrection &= !usesUniqueId;
    }

    /// <summary>Records a join or leave that is not a key change here, but may be one in another node's view.</summary>
    public void RecordPossibleKeyChange(KeyEvent seen, bool mayOthersReport)
    {
        var known = Find(seen.Presence);
        if (known is null && !mayOthersReport)
            return;

        // With a leave among the key's events, another reporter that sees them in another order may report the opposite state.
        var isAmbiguous = known is { IsDisputed: true, WasReportedWithUniqueId: false } && (seen.IsLeave || known.HasLeave);
        Touch(seen).IsDisputed |= mayOthersReport;
        if (isAmbiguous)
            PlanCorrection(seen);
    }

    /// <summary>Records that this node sends its copy of an event for a stopped or failed reporter, which may have sent it too.</summary>
    /// <param name="isHandedOver">Whether that reporter stopped gracefully with an empty send queue.</param>
    public void Inherit(KeyEvent copy, bool isHandedOver)
    {
        // The key needs a correction if that reporter may have seen its events in another order. With a leave among them, the order is
        // certain only for the join and the leave of one presence. Even that pair is unsafe if the join had a unique id: the receiver
        // accepts the join, but may skip the leave as a duplicate.
        var known = Find(copy.Presence);
        var isOrdered =
            isHandedOver
            && copy.ChangesKey
            && known is { HasLeave: false, Last: { ChangesKey: true, HasUniqueId: false } }
            && known.Last.Presence.HasSameId(copy.Presence);
        var isAmbiguous = known is not null && (copy.IsLeave || known.HasLeave) && !isOrdered;
        var key = Touch(copy);
        (key.IsDisputed, key.WasReportedWithUniqueId) = (true, false);
        if (isAmbiguous)
            PlanCorrection(copy);
    }

    public void PlanCorrectionIfWrong(Presence presence)
    {
        if (Find(presence) is { Last.ChangesKey: true } key && !IsCurrent(key.Last))
            PlanCorrection(key);
    }

    public void PlanCorrection(KeyEvent seen) => PlanCorrection(Find(seen.Presence) ?? Touch(seen));

    public void PlanCorrectionOfAll()
    {
        foreach (var key in _byAge)
            PlanCorrection(key);
    }

    /// <summary>Disputes the keys that were reported since this time, in Unix milliseconds, such as another reporter's start.</summary>
    public void Dispute(long since)
    {
        foreach (var key in _byAge.Where(key => key.Last.At >= since))
        {
            key.IsDisputed = true;
            if (key.MayBeSkipped)
                PlanCorrection(key);
        }
    }

    /// <summary>Plans a correction of the keys that were reported since this time, in Unix milliseconds, and then forgotten.</summary>
    public void PlanCorrectionOfForgotten(long since)
    {
        foreach (var (last, _) in _forgotten.Where(forgotten => forgotten.Last.At >= since).ToList())
            PlanCorrection(last);
    }

    /// <summary>Plans a correction of the listed keys whose first join was reported since this time, in Unix milliseconds.</summary>
    public void PlanCorrectionOfJoins(long since)
    {
        var reports = LastEvents.Concat(_forgotten.Select(forgotten => forgotten.Last));
        foreach (var join in reports.Where(report => report.At >= since && !report.IsLeave && IsCurrent(report)).ToList())
            PlanCorrection(join);
    }

    /// <summary>
    /// A reset event makes the receiver discard its state, but an older batch can arrive after it. Plans a correction of the keys that the
    /// batch put online and that have left since, as the reset replaced their leave. A later report with a unique id has corrected a key.
    /// </summary>
    public void PlanCorrectionOfOvertaken(IEnumerable<KeyEvent> batch, long? resetAt)
    {
        var joins = batch.Where(sent => sent.At < resetAt && sent is { ChangesKey: true, IsLeave: false });
        foreach (var join in joins.Where(join => !IsListed(join.Presence) && Find(join.Presence) is not { WasReportedWithUniqueId: true }))
            PlanCorrection(join);
    }

    public void Correct()
    {
        // Keys that were evicted or reported again must not pile up while corrections wait. They wait while the send queue (backlog) is
        // full, or is coalescing their topic: merging its changes into one net change, which would not undo a state sent in between.
        if (_toCorrect.Count > 2 * _byAge.Count)
            _toCorrect = [.. _toCorrect.Where(key => key.NeedsCorrection).Distinct()];
        if (!HasCorrections || dispatch.IsFull)
            return;

        var keys = _toCorrect;
        _toCorrect = [];
        foreach (var key in keys.Where(key => key.NeedsCorrection))
        {
            var topic = key.Last.Presence.Topic;
            var backlog = dispatch.BacklogOf(topic);
            if (dispatch.IsFull || backlog.IsCoalescing(topic))
                _toCorrect.Add(key);
            else
                StateOf(key.Last).ForEach(report => backlog.Add(report, clock.Now));
        }
    }

    /// <summary>Returns events with unique ids and the current time that state whether the key of an earlier event is present.</summary>
    public List<KeyEvent> StateOf(KeyEvent earlier)
    {
        var presences = PresencesOf(earlier);
        var changes =
            presences.Count > 0
                ? presences.Select(PresenceEvent.Joined)
                : [earlier.IsLeave ? earlier.Change : PresenceEvent.Left(earlier.Presence, LeaveReason.Unobserved)];
        List<KeyEvent> reports = [];
        var bytes = 0L;
        foreach (var change in changes)
        {
            // Only the first event changes the key, so the others can be left out when a key has too many presences for the backlog.
            var report = new KeyEvent(change, ChangesKey: reports.Count == 0, clock.UnixNow);
            bytes += report.Bytes;
            if (bytes > bytesMax && !report.ChangesKey)
                break;
            reports.Add(dispatch.WithUniqueId(report));
        }

        Report(reports[0], usesUniqueId: true, mayOthersReport: true);
        return reports;
    }

    public void ForgetStable(Stability stability, MemberHistory members, ReporterTable reporters)
    {
        // Keep a key while its topic's reporter sends only net changes, which may omit the one that reverses this node's report. Also keep
        // a disputed key with a presence of an ended node: nodes remove that at different times, so another may have reported its leave.
        var stable = _byAge
            .TakeWhile(key => stability.IsStableThrough(key.ChangedAt))
            .Where(key =>
                !key.NeedsCorrection
                && !reporters.IsOwnerCoalescing(key.Last.Presence.Topic)
                && !(key.IsDisputed && PresencesOf(key.Last).Any(presence => members.HasEnded(presence.Node)))
            )
            .ToList();
        foreach (var key in stable)
        {
            Remove(key);
            _forgotten.Enqueue((key.Last, clock.Now));
            Bytes += key.Last.Bytes;
        }

        while (_forgotten.TryPeek(out var oldest) && clock.Now - oldest.At > ForgottenAreKeptFor)
            Bytes -= _forgotten.Dequeue().Last.Bytes;
    }

    private bool IsListed(Presence presence) => topics.GetValueOrDefault(presence.Topic)?.Contains(presence.Key) == true;

    private KeyPresences PresencesOf(KeyEvent seen) =>
        topics.GetValueOrDefault(seen.Presence.Topic)?.GetByKey(seen.Presence.Key) ?? default;

    private Key? Find(Presence presence) => _byKey.TryGet((presence.Topic, presence.Key), out var node) ? node.Value : null;

    private void PlanCorrection(Key key)
    {
        if (!key.NeedsCorrection)
            _toCorrect.Add(key);
        key.NeedsCorrection = true;
    }

    /// <summary>Records the event, and makes its key the newest followed one. Evicts forgotten keys, then the oldest, for room.</summary>
    private Key Touch(KeyEvent seen)
    {
        var key = Find(seen.Presence);
        if (key is not null)
            Remove(key);
        if (key is null || seen.ChangesKey)
            (key ??= new Key()).Last = seen;
        key.ChangedAt = clock.Now;
        key.HasLeave |= seen.IsLeave;
        while (Bytes + key.Last.Bytes > bytesMax && _forgotten.TryDequeue(out var forgotten))
            Bytes -= forgotten.Last.Bytes;
        while (Bytes + key.Last.Bytes > bytesMax && _byAge.First?.Value is { } oldest)
        {
            Remove(oldest);
            LastEvictedAt = clock.Now;
            Evicted?.Invoke(oldest.Last.Presence.Topic, oldest.NeedsCorrection, oldest.IsDisputed);
            oldest.NeedsCorrection = false;
        }

        _byKey[(seen.Presence.Topic, seen.Presence.Key)] = _byAge.AddLast(key);
        Bytes += key.Last.Bytes;
        return key;
    }

    private void Remove(Key key)
    {
        _byKey.Remove((key.Last.Presence.Topic, key.Last.Presence.Key), out var node);
        _byAge.Remove(node!);
        Bytes -= key.Last.Bytes;
    }

    private sealed class Key
    {
        /// <summary>The last key change, or the first event if there was none.</summary>
        public KeyEvent Last { get; set; }

        public MonotonicTime ChangedAt { get; set; }

        public bool HasLeave { get; set; }

        public bool IsDisputed { get; set; }

        public bool WasReportedWithUniqueId { get; set; }

        /// <summary>Whether the receiver could skip the last report as a duplicate, and so keep the opposite state.</summary>
        public bool MayBeSkipped { get; set; }

        public bool NeedsCorrection { get; set; }
    }
}
