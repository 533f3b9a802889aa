namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Tracks outages of a server that carries all of this node's traffic, such as Redis. During one, a member's silence says nothing about
/// that member, so this node neither suspects it nor declares it down by itself. A long outage counts as a network partition.
/// </summary>
internal sealed class LinkOutage
{
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(30);

    // The members may reconnect later than this node. This is the longest default retry delay of StackExchange.Redis.
    private static readonly TimeSpan ReconnectGrace = TimeSpan.FromSeconds(10);

    private (MonotonicTime Latest, MonotonicTime Expected)? _holdEnd;
    private bool? _isUp;

    /// <summary>Whether such a server carries the traffic, rather than direct connections.</summary>
    public bool UsesServer => _isUp is not null;

    public bool IsDown => _isUp == false;

    /// <summary>Whether this node keeps silent members as they are.</summary>
    public bool Holds(MonotonicTime now) => _holdEnd is { } end && now < end.Expected && now < end.Latest;

    /// <summary>
    /// Whether to rely on this member's reports of failures during a hold. A member that has joined or returned since the outage began
    /// may have been cut off itself, and then reports live nodes as down.
    /// </summary>
    public bool IsWitness(Member member) =>
        _holdEnd is { } end && member.State != MemberState.Down && member.JoinedAt + HoldMax < end.Latest;

    /// <param name="hasMembers">Whether there is anything to hold. A node that is starting has not lost its link.</param>
    public void Begin(MonotonicTime now, bool hasMembers)
    {
        _isUp = false;

        // A second loss within a hold does not extend it. Otherwise an unstable link would keep dead members listed forever.
        var latest = Holds(now) ? _holdEnd!.Value.Latest : now + HoldMax;
        _holdEnd = hasMembers ? (latest, latest) : null;
    }

    public void End(MonotonicTime now)
    {
        if (IsDown && _holdEnd is { } end)
            _holdEnd = (end.Latest, now + ReconnectGrace);
        _isUp = true;
    }
}
