namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Copies of the events that are assigned to other reporters (nodes that send events to the same webhook or handler). If one stops or
/// fails, <see cref="Take"/> returns its copies, to be reassigned or resent. Deliveries are not confirmed to this node, so a copy expires
/// when two conditions hold. All reporters have received the changes up to shortly after its assignment (that time is "stable"). And its
/// reporter was not suspected of failure for long enough to send it: its announced delay, plus <c>SettleTime</c> to announce a new one.
/// A stopping reporter's copies never expire, as it may leave events unsent. If memory runs out, the longest queue loses its oldest.
/// </summary>
internal sealed class StandbyLog(ReportingOptions options)
{
    // A queue per reporter, because one that is behind must not keep the copies of the others alive.
    private readonly SortedDictionary<NodeId, Copies> _byReporter = [];

    public long Bytes { get; private set; }

    public IEnumerable<KeyEvent> Events => _byReporter.Values.SelectMany(copies => copies.Queue).Select(copy => copy.Event);

    /// <param name="seenAt">When this node saw the event.</param>
    /// <param name="now">Since when the reporter is responsible for it.</param>
    public void Add(Reporter reporter, KeyEvent seen, MonotonicTime seenAt, MonotonicTime now)
    {
        if (!_byReporter.TryGetValue(reporter.Node, out var copies))
            _byReporter[reporter.Node] = copies = new Copies(reporter);
        copies.Queue.Enqueue(new Copy(seen, seenAt, now));
        Bytes += seen.Bytes;
        if (Bytes <= options.BytesMax)
            return;

        var longest = _byReporter.Values.MaxBy(other => other.Queue.Count)!;
        while (Bytes > options.BytesMax && longest.Queue.Count > 0)
            longest.DiscardedUpTo = Dequeue(longest).AssignedAt;
    }

    public void Expire(Stability stability, MonotonicTime now)
    {
        foreach (var copies in _byReporter.Values.Where(copies => copies.Reporter.Stopping is null))
        {
            var behind = TimeSpan.FromSeconds(copies.Reporter.Status.BehindSeconds);
            var lastTrusted = copies.Reporter.SuspectedSince ?? now;
            while (
                copies.Queue.TryPeek(out var oldest)
                && stability.IsStableThrough(oldest.AssignedAt + options.StabilityWait)
                && lastTrusted - oldest.AssignedAt > options.SettleTime + behind
            )
            {
                Dequeue(copies);
            }
        }
    }

    /// <summary>Removes and returns the copies of one reporter.</summary>
    /// <param name="discardedUpTo">When the latest copy that was discarded for lack of memory had been assigned; null if none was.</param>
    public List<Copy> Take(Reporter reporter, out MonotonicTime? discardedUpTo)
    {
        List<Copy> taken = [];
        discardedUpTo = _byReporter.Remove(reporter.Node, out var copies) ? copies.DiscardedUpTo : null;
        while (copies?.Queue.Count > 0)
            taken.Add(Dequeue(copies));
        return taken;
    }

    private Copy Dequeue(Copies copies)
    {
        var copy = copies.Queue.Dequeue();
        Bytes -= copy.Event.Bytes;
        return copy;
    }

    public readonly record struct Copy(KeyEvent Event, MonotonicTime SeenAt, MonotonicTime AssignedAt);

    private sealed class Copies(Reporter reporter)
    {
        public Reporter Reporter { get; } = reporter;

        public Queue<Copy> Queue { get; } = new();

        public MonotonicTime? DiscardedUpTo { get; set; }
    }
}
