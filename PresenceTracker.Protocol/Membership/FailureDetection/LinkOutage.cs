namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Tracks outages of a server that carries all of this node's traffic, such as Redis. A member's silence then proves nothing, so an outage
/// starts a hold: this node neither suspects members nor declares them down by itself. A longer outage counts as a partition.
/// </summary>
internal sealed class LinkOutage
{
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(30);

    // The members may reconnect later than this node. This is the longest default retry delay of StackExchange.Redis.
    private static readonly TimeSpan ReconnectGrace = TimeSpan.FromSeconds(10);

    // For a member that fell silent while the link still worked. It has probably crashed, but may have been the first to lose the server.
    private static readonly TimeSpan EarlierSuspectGrace = TimeSpan.FromSeconds(5);

    // When the hold began. Null if there was no outage, or if this node had no members then.
    private MonotonicTime? _lostAt;
    private MonotonicTime? _restoredAt;
    private MonotonicTime? _workedAt;
    private bool? _isUp;

    // Separate, so that a rolling restart of other servers does not use up the hold before it reaches this node's server.
    private (MonotonicTime Since, MonotonicTime GraceEnd)? _degraded;

    /// <summary>Whether such a server carries the traffic, rather than direct connections.</summary>
    public bool UsesServer => _isUp is not null;

    public bool IsDown => _isUp == false;

    /// <summary>Whether the hold is in effect: during the outage and the reconnect grace, for at most <see cref="HoldMax"/>.</summary>
    public bool Holds(MonotonicTime now) => HoldsForLoss(now, ReconnectGrace) || HoldsForDegradation(now);

    /// <summary>Whether the hold keeps a suspect from being declared down. It ends sooner if the suspicion predates the outage.</summary>
    public bool Protects(Member suspect, MonotonicTime now) =>
        HoldsForLoss(now, suspect.Since <= _workedAt ? EarlierSuspectGrace : ReconnectGrace) || HoldsForDegradation(now);

    /// <summary>A node notices an outage late, so only a received message proves that the link still worked.</summary>
    public void OnMemberMessage(MonotonicTime now)
    {
        if (!Holds(now))
            _workedAt = now;
    }

    /// <summary>
    /// Whether to rely on this member's reports of failures during a hold. A member that has joined or returned since the outage began
    /// may have been cut off itself, and then reports live nodes as down.
    /// </summary>
    public bool IsWitness(Member member) => member.State != MemberState.Down && _lostAt is { } lostAt && member.JoinedAt < lostAt;

    /// <param name="hasMembers">Whether there is anything to hold. A node that is starting has not lost its link.</param>
    public void Begin(MonotonicTime now, bool hasMembers)
    {
        // A second loss within a hold does not extend it. Otherwise an unstable link would keep dead members listed forever.
        var lostAt = HoldsForLoss(now, ReconnectGrace) ? _lostAt : now;
        _lostAt = hasMembers ? lostAt : null;
        _isUp = false;
    }

    public void End(MonotonicTime now)
    {
        if (IsDown)
            _restoredAt = now;
        _isUp = true;
    }

    /// <summary>Starts or continues a hold for the failure of a server that other nodes may depend on.</summary>
    public void Degrade(MonotonicTime now) =>
        _degraded = (_degraded is var (since, graceEnd) && now < graceEnd ? since : now, now + ReconnectGrace);

    private bool HoldsForLoss(MonotonicTime now, TimeSpan grace) =>
        _lostAt is { } lostAt && now < lostAt + HoldMax && (IsDown || now < _restoredAt + grace);

    private bool HoldsForDegradation(MonotonicTime now) => _degraded is var (since, graceEnd) && now < since + HoldMax && now < graceEnd;
}
