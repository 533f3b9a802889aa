namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// SWIM §4.3: chooses the next member to probe. Each round visits every member once, in a new random order. A new member is inserted at a
/// random position. So two probes of one member are at most 2N − 1 periods apart, whereas a random choice in each period gives no bound.
/// Deviation: a member whose connection broke jumps the queue.
/// </summary>
internal sealed class ProbeSchedule(MemberTable members, Prng prng)
{
    private readonly List<string> _round = [];
    private readonly SortedSet<string> _listed = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _urgent = new(StringComparer.Ordinal);
    private int _next;

    public void Add(string address)
    {
        if (!_listed.Add(address))
            return;

        var index = prng.Next(_round.Count + 1);
        _round.Insert(index, address);
        if (index < _next)
            _next++;
    }

    public void ProbeNext(string address) => _urgent.Add(address);

    /// <summary>Removes and returns the next member that jumps the queue and is up or suspect; null if there is none.</summary>
    public Member? NextUrgent()
    {
        while (_urgent.Min is { } urgent)
        {
            _urgent.Remove(urgent);
            if (members.FindLive(urgent) is { } member)
                return member;
        }

        return null;
    }

    /// <summary>Returns the next member to probe, among those that are up or suspect; null if there is none.</summary>
    public Member? Next()
    {
        if (NextUrgent() is { } first)
            return first;

        while (_round.Count > 0)
        {
            if (_next == _round.Count)
                Shuffle();
            if (members.FindLive(_round[_next]) is { } member)
            {
                _next++;
                return member;
            }

            _listed.Remove(_round[_next]);
            _round.RemoveAt(_next);
        }

        return null;
    }

    private void Shuffle()
    {
        for (var i = _round.Count - 1; i > 0; i--)
        {
            var other = prng.Next(i + 1);
            (_round[i], _round[other]) = (_round[other], _round[i]);
        }

        _next = 0;
    }
}
