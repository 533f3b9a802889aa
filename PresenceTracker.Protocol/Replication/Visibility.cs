namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks which entries (presences) of a replica are shown to readers. A replica is the data that one run of one shard on one node writes.
/// Its operations are numbered: an entry's dot is the number that last wrote it, and the context is the number up to which all are applied
/// here. Entries are hidden in batches from the highest dot down, and shown from the lowest up, so the direction can reverse at any time.
/// <para>When the node is lost: <see cref="StartHiding"/>, then <see cref="FinishHiding"/>. The replica is now stale: it may have presences
/// that have since ended. When the node returns: <see cref="StopHiding"/>, a wait until the context reaches <see cref="ShowAt"/> (the one
/// that the node then reports), <see cref="StartShowing"/>, then <see cref="ShowAll"/>.</para>
/// <para>After a shard restart or a new node id, the new replica starts hidden, and the one that it <see cref="Replaces"/> stays shown. The
/// two are swapped once the context reaches <see cref="CompleteAt"/>, where the node had written all its presences again.</para>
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

    public bool IsStale { get; set; }

    /// <summary>Whether the node has withdrawn. The replica then stays hidden, but is replicated until the node leaves.</summary>
    public bool IsWithdrawn { get; set; }

    public ulong? ShowAt { get; set; }

    /// <summary>It stays set after the swap, when that replica has been dropped.</summary>
    public ReplicaId? Replaces { get; set; }

    /// <summary>Null while it is unknown.</summary>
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
        IsStale = !IsWithdrawn;
        ShowAt = null;
        Reason = IsWithdrawn ? LeaveReason.NodeLeft : reason;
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
