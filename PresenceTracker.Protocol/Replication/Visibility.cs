namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks which entries (presences) of a replica, the data that one run of one shard on one node writes, are shown to readers. An entry's
/// dot is the sequence number of the operation that last wrote it. When the node fails, <c>VisibilityChanges</c> hides the entries in
/// batches from the highest dot down, and when it returns, shows them from the lowest up. <see cref="ShownThrough"/> marks the progress,
/// so the direction can reverse at any time. <c>ReplicaTable</c> decides when to show a replica, by comparing <see cref="ShowAt"/> and
/// <see cref="CompleteAt"/> with its context: the sequence number up to which this node has applied all of its operations.
/// </summary>
internal sealed class Visibility(bool isShown)
{
    // The new dots of shown entries that were updated while the replica was only partly shown. They lie above ShownThrough.
    private readonly SortedSet<ulong> _shownAbove = [];

    private bool _isAway;

    /// <summary>Every entry with a dot up to here is shown. The maximum value means all present and future entries.</summary>
    public ulong ShownThrough { get; set; } = isShown ? ulong.MaxValue : 0;

    public VisibilityDirection Direction { get; private set; } = VisibilityDirection.None;

    /// <summary>Why the hidden entries left. It can change, because a node that was declared down may still announce a leave.</summary>
    public LeaveReason Reason { get; private set; }

    /// <summary>Whether the replica is dropped once everything is hidden.</summary>
    public bool IsPurge { get; private set; }

    /// <summary>Whether it may still have presences that ended while its node was down, and so waits for <see cref="ShowAt"/>.</summary>
    public bool IsStale { get; set; }

    /// <summary>The context from which the replica is shown, so that a returning node does not briefly show its old state.</summary>
    public ulong? ShowAt { get; set; }

    /// <summary>The replica from before a restart or a new node id, shown until this one has caught up. It may be dropped by now.</summary>
    public ReplicaId? Replaces { get; set; }

    /// <summary>The context at which this replica takes the place of the older replica; null while it is unknown.</summary>
    public ulong? CompleteAt { get; set; }

    public bool IsAllShown => ShownThrough == ulong.MaxValue;

    /// <summary>Whether the node is present and its entries are being shown, or soon will be.</summary>
    public bool IsToBeShown => !_isAway && !IsAllShown;

    public bool IsShown(ulong dot) => dot <= ShownThrough || (_shownAbove.Count > 0 && _shownAbove.Contains(dot));

    /// <summary>Keeps a shown entry visible after an update gave it this new dot.</summary>
    public void KeepShown(ulong dot)
    {
        if (dot > ShownThrough)
        {
            _shownAbove.Add(dot);
        }
    }

    public void Forget(ulong dot) => _shownAbove.Remove(dot);

    /// <summary>Handles the node's return: hiding stops at its current position until the replica may be shown.</summary>
    public void StopHiding()
    {
        _isAway = false;
        IsPurge = false;
        if (Direction == VisibilityDirection.Hiding)
        {
            Direction = VisibilityDirection.None;
        }
    }

    public void StartShowing()
    {
        IsStale = false;
        ShowAt = null;
        IsPurge = false;
        Direction = IsAllShown ? VisibilityDirection.None : VisibilityDirection.Showing;
    }

    public void StartHiding(LeaveReason reason, bool isPurge, ulong highestDot)
    {
        _isAway = true;
        IsStale = true;
        ShowAt = null;
        Reason = reason;
        IsPurge |= isPurge;
        ShownThrough = Math.Min(ShownThrough, highestDot);
        Direction = VisibilityDirection.Hiding;
    }

    public void ShowAll()
    {
        ShownThrough = ulong.MaxValue;
        _shownAbove.Clear();
        IsStale = false;
        Direction = VisibilityDirection.None;
        ShowAt = null;
    }

    public void FinishHiding()
    {
        ShownThrough = 0;
        Direction = VisibilityDirection.None;
    }

    public ulong? TakeHighestShownAbove()
    {
        if (_shownAbove.Count == 0)
        {
            return null;
        }

        var highest = _shownAbove.Max;
        _shownAbove.Remove(highest);
        return highest;
    }
}
