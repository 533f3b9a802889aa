namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Records how current this node's copy of a replica is. A replica is the presences that one shard of one node writes. It numbers its
/// operations: its <em>version</em> is the latest number, and a presence's <em>dot</em> is the number of the operation that wrote it. A
/// later operation can remove that presence, so a dot is only known <em>as of</em> a version: whether its presence existed then. Normally
/// there is one range of dots, (0, Context] as of Context. During a catch-up there are several, disjoint and in dot order, because each
/// delta (a run of operations) or chunk (a piece of a snapshot) describes only some dots, as of its own version.
/// </summary>
internal sealed class KnownRanges
{
    /// <summary>
    /// Snapshot chunks come in order from one peer, so a catch-up has a handful of ranges. At this limit the receiver accepts only messages
    /// that begin within the contiguous known dots. It requests exactly those messages, and they fill the gaps.
    /// </summary>
    public const int RangesMax = 1_024;

    private List<KnownRange> _ranges = [];

    /// <summary>
    /// The version up to which every operation has been applied: the largest W such that every dot in (0, W] is known as of at least W. It
    /// is computed from the ranges, because the end of a chunk may lie after a gap.
    /// </summary>
    public ulong Context { get; private set; }

    /// <summary>Where a peer should continue: the context, and how far the chunks of a running catch-up reach without a gap.</summary>
    public PullPosition Position { get; private set; }

    /// <summary>Every dot up to here is known, as of any version.</summary>
    public ulong ContiguousTo { get; private set; }

    public bool HasRoomFor(ulong from) => _ranges.Count < RangesMax || from <= ContiguousTo;

    /// <summary>
    /// Returns the parts of (from, to] that are unknown, or known as of a version below <paramref name="asOf"/>. A message has new
    /// information only for these parts.
    /// </summary>
    public List<(ulong From, ulong To)> OlderThan(ulong from, ulong to, ulong asOf)
    {
        var older = new List<(ulong From, ulong To)>(capacity: 1);
        var position = from;
        foreach (var range in _ranges)
        {
            if (range.AsOf < asOf || position >= to)
            {
                continue;
            }

            if (range.From > position)
            {
                older.Add((position, Math.Min(range.From, to)));
            }

            position = Math.Max(position, range.To);
        }

        if (position < to)
        {
            older.Add((position, to));
        }

        return older;
    }

    /// <summary>
    /// Records that a message described (from, to] as of <paramref name="asOf"/>. A delta also says what happened to all older dots since
    /// <paramref name="from"/>.
    /// </summary>
    public void MarkKnown(ulong from, ulong to, ulong asOf, bool isDelta)
    {
        if (isDelta && from == Context && asOf == to && _ranges is [{ From: 0 } only] && only.To == from && only.AsOf == from)
        {
            // The common case: the delta directly follows a fully known replica, so everything is now known as of the delta's end.
            _ranges[0] = new KnownRange(0, to, to);
            (Context, ContiguousTo, Position) = (to, to, new PullPosition(to, 0, 0));
            return;
        }

        var ranges = new List<KnownRange>(_ranges.Count + 2);
        var position = from;
        foreach (var range in _ranges)
        {
            // A delta has every removal in versions (from, asOf], so a range known as of `from` or later is now known as of `asOf`.
            var advanced = isDelta && range.AsOf >= from ? range with { AsOf = Math.Max(range.AsOf, asOf) } : range;

            // In dot order: its part before the message, the unknown dots before it, its overlap, and its part after the message. Append
            // skips the empty ones.
            Append(ranges, advanced with { To = Math.Min(range.To, from) });
            Append(ranges, new KnownRange(position, Math.Min(range.From, to), asOf));
            Append(ranges, new KnownRange(Math.Max(range.From, from), Math.Min(range.To, to), Math.Max(advanced.AsOf, asOf)));
            Append(ranges, advanced with { From = Math.Max(range.From, to) });
            position = Math.Max(position, Math.Min(range.To, to));
        }

        Append(ranges, new KnownRange(position, to, asOf));
        _ranges = ranges;
        UpdatePosition();
    }

    private static void Append(List<KnownRange> ranges, KnownRange range)
    {
        if (range.From >= range.To)
        {
            return;
        }

        if (ranges.Count > 0 && ranges[^1].To == range.From && ranges[^1].AsOf == range.AsOf)
        {
            ranges[^1] = ranges[^1] with { To = range.To };
            return;
        }

        ranges.Add(range);
    }

    private void UpdatePosition()
    {
        Context = 0;
        ContiguousTo = 0;
        var lowestAsOf = ulong.MaxValue;
        foreach (var range in _ranges)
        {
            if (range.From != ContiguousTo)
            {
                break;
            }

            ContiguousTo = range.To;
            lowestAsOf = Math.Min(lowestAsOf, range.AsOf);
            Context = Math.Max(Context, Math.Min(ContiguousTo, lowestAsOf));
        }

        Position = new PullPosition(Context, 0, 0);
        foreach (var range in _ranges)
        {
            if (range.From != Position.SnapshotReceivedTo || range.AsOf <= Context)
            {
                break;
            }

            Position = new PullPosition(Context, range.To, range.From == 0 ? range.AsOf : Math.Min(Position.SnapshotVersion, range.AsOf));
        }
    }
}

/// <summary>The dots (from, to] of a replica, known exactly as they were at version <paramref name="AsOf"/> or later.</summary>
internal readonly record struct KnownRange(ulong From, ulong To, ulong AsOf);
