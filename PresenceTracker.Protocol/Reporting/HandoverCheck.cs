namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// A node that sends joins and leaves to a webhook or event handler (the receiver) is a reporter. It can stop after sending a change that
/// never reached the other nodes, which would leave the receiver wrong forever. So it publishes hashes of its last reports, one per key
/// (user), and <see cref="Begin"/> and <see cref="Observe"/> match them with this node's events. After a wait for late ones, the
/// current state of each unmatched key is resent. That needs the names behind the hashes, which only another event of the key supplies.
/// </summary>
/// <param name="keys">The keys that this node has recently reported.</param>
/// <param name="standby">This node's copies of the events that other nodes send.</param>
internal sealed class HandoverCheck(
    ReportingOptions options,
    ReportingClock clock,
    ReporterTable reporters,
    FollowedKeys keys,
    StandbyLog standby,
    IReadOnlyDictionary<string, TopicView> topics
)
{
    // Unmatched reports, by hash of topic and key. MustBeKnown: the receiver may list the key, so TryCorrect fails without an OtherEvent.
    private readonly SortedDictionary<ulong, (ReportFingerprint Report, bool MustBeKnown, KeyEvent? OtherEvent)> _unseen = [];
    private MonotonicTime _deadline;

    /// <summary>
    /// Starts looking for the last joins and leaves that the stopped node listed in its status. Call this before its events are resent,
    /// because resending removes the copies that the check reads.
    /// </summary>
    public void Begin(Reporter reporter)
    {
        _deadline = clock.Now + options.ReplicationLagMax;

        // An older reporter that stays runs this check too, and covers the reports from before this node joined.
        var hasOlderReporter = reporters.Listed.Any(other => other is { IsOlder: true, Status.IsStopping: false });

        // A report is unstable if its change may not have been replicated to the other reporting nodes.
        foreach (var report in ReportFingerprint.Decode(reporter.Status.Unstable))
        {
            // If two stopped reporters disagree about a key, the receiver may have it online, so keep the report that says so.
            var mustBeKnown = report.IsOnline && !(report.MayPredateReporter && hasOlderReporter);
            var isListedTwice = _unseen.TryGetValue(report.Key, out var earlier);
            if (report.IsOnline || !isListedTwice)
                _unseen[report.Key] = (report with { MayPredateReporter = false }, mustBeKnown || earlier.MustBeKnown, null);
        }

        // A node that joined after a change has no event for it, but lists the result.
        var topicHashes = new SortedSet<uint>(_unseen.Values.Select(unseen => unseen.Report.Topic));
        var listed =
            from topic in topics.Values
            where topicHashes.Contains(ReportFingerprint.HashOf(topic.Topic))
            from presence in topic
            select new KeyEvent(PresenceEvent.Joined(presence), ChangesKey: false, At: 0);
        foreach (var seen in standby.Events.Concat(keys.LastEvents).Concat(listed).TakeWhile(_ => _unseen.Count > 0))
            Observe(seen);
    }

    public void Observe(KeyEvent seen)
    {
        if (_unseen.Count == 0 || !_unseen.TryGetValue(ReportFingerprint.KeyOf(seen.Presence), out var unseen))
            return;

        if (ReportFingerprint.Of(seen) == unseen.Report)
            _unseen.Remove(unseen.Report.Key);
        else
            _unseen[unseen.Report.Key] = unseen with { OtherEvent = seen };
    }

    /// <summary>Plans to resend the current state of each key whose reported change has not arrived.</summary>
    /// <returns>False if the receiver may have a key online that this node does not know, so that it must rebuild its state.</returns>
    public bool TryCorrect()
    {
        // The changes may still arrive, but a stopping node cannot wait for them.
        if (clock.Now < _deadline && !reporters.IsStopping)
            return true;

        var areAllKnown = true;
        foreach (var (_, mustBeKnown, otherEvent) in _unseen.Values)
        {
            if (otherEvent is { } seen)
                keys.PlanCorrection(seen);
            else if (mustBeKnown)
                areAllKnown = false;
        }

        _unseen.Clear();
        return areAllKnown;
    }
}
