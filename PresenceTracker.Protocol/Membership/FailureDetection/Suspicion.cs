namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Lifeguard §IV-B: a suspicion lasts longest while it has only one accuser, because the accuser itself may be the slow node. The timeout
/// shrinks with the logarithm of the number of other nodes whose own probes also failed.
/// </summary>
/// <param name="min">The timeout with <paramref name="confirmationsMax"/> confirmations.</param>
/// <param name="max">The timeout without confirmations.</param>
/// <param name="confirmationsMax">The most confirmations that shorten the timeout.</param>
/// <param name="accuser">The address of the first accuser.</param>
/// <remarks>An accuser is a node whose own probe of the member failed. Each accuser after the first is a confirmation.</remarks>
internal sealed class Suspicion(TimeSpan min, TimeSpan max, int confirmationsMax, string accuser, MonotonicTime since)
{
    private readonly SortedSet<string> _accusers = new(StringComparer.Ordinal) { accuser };
    private MonotonicTime _since = since;
    private MonotonicTime _notBefore = since;

    /// <summary>The address of the first accuser that this node learned of.</summary>
    public string FirstAccuser { get; } = accuser;

    /// <summary>The token of the pending timer.</summary>
    public ulong Token { get; set; }

    /// <summary>Whether this node has notified the suspect directly, which it does shortly before the shortest timeout.</summary>
    public bool HasNotifiedSuspect { get; set; }

    /// <summary>Whether another node has declared the member down, which reduces the timeout to the shortest.</summary>
    public bool IsReportedDown { get; set; }

    /// <summary>When the shortest timeout ends.</summary>
    public MonotonicTime EarliestDeadline => _since + min;

    /// <summary>When the suspicion times out, unless this node receives another update about the member.</summary>
    public MonotonicTime Deadline
    {
        get
        {
            var confirmations = _accusers.Count - 1;
            var share = confirmationsMax == 0 || IsReportedDown ? 1 : Math.Log(confirmations + 1) / Math.Log(confirmationsMax + 1);
            var time = max - ((max - min) * share);
            var deadline = _since + (time > min ? time : min);
            return deadline > _notBefore ? deadline : _notBefore;
        }
    }

    /// <summary>Adds the accuser. Returns true if the accuser is new and counts as a confirmation.</summary>
    public bool Confirm(string other) => _accusers.Count <= confirmationsMax && _accusers.Add(other);

    public bool HasAccuser(string address) => _accusers.Contains(address);

    /// <summary>
    /// Whether the shortest timeout has passed. A member that is really gone would be down by now, because others would have accused it
    /// too. So this node may have missed the refutation.
    /// </summary>
    public bool HasReachedMinimum(MonotonicTime now) => now - _since >= min;

    /// <summary>
    /// Extends the suspicion by a pause of this node, and long enough for this node to handle the messages that arrived meanwhile.
    /// </summary>
    public void DiscountPause(TimeSpan pause, MonotonicTime notBefore)
    {
        _since += pause;
        _notBefore = notBefore;
    }
}
