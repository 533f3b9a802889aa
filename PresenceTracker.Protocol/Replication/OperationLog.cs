using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Logs the removals (updates and leaves) of one replica, which is one node's presences in one shard. It has all after <see cref="Start"/>.
/// A peer that lacks operations gets these removals plus the presences written since; one that is further behind gets a snapshot.
/// </summary>
internal sealed class OperationLog(LogBudget budget)
{
    /// <summary>
    /// The bytes that one removal without text counts against the budget. An <see cref="Entry"/> really takes 17. The number is fixed, so
    /// that a configured log size holds the same number of removals in every release.
    /// </summary>
    public const int BytesPerRemoval = 24;

    // A slot in _withDetails.
    private const int DetailsBytes = 40;

    private const int StringHeaderBytes = 24;

    // A single array would be copied each time it grows, and would become so large that only a full garbage collection frees it.
    private const int PageMax = 256;

    private static readonly Comparer<Removal> BySequence = Comparer<Removal>.Create((one, other) => one.Sequence.CompareTo(other.Sequence));

    // In sequence order. No page is empty, and only the last has spare capacity.
    private readonly List<List<Entry>> _pages = [];

    // The removals that have a text or end a lease are also stored here, in sequence order. So the pages stay small and hold no references,
    // and the garbage collector never reads them.
    private readonly List<Removal> _withDetails = [];

    /// <summary>A sequence number. The log holds every removal above it.</summary>
    public ulong Start { get; private set; }

    public int Count { get; private set; }

    /// <summary>How many removals the log has memory for, used or not. The budget counts this number.</summary>
    public int Capacity => _pages.Sum(page => page.Capacity);

    public void Append(Removal removal)
    {
        if (_pages.Count == 0 || _pages[^1].Count == PageMax)
        {
            _pages.Add([]);
        }

        var page = _pages[^1];
        if (page.Count == page.Capacity)
        {
            // Grows by a quarter of the whole log instead of doubling. So little of the budget is unused, and an append still costs O(1).
            Resize(page, Math.Min(PageMax, page.Count + Math.Max(1, Count / 4)));
        }

        page.Add(new Entry(removal.Sequence, removal.Removed, (byte)removal.Cause));
        Count++;
        if (removal.Text is not null || removal.EndTicks != 0)
        {
            _withDetails.Add(removal);
            budget.Bytes += BytesOfDetails(removal);
        }
    }

    /// <summary>Clears the log, because the replica has skipped to this sequence number without applying each operation.</summary>
    public void RestartAt(ulong context)
    {
        DropOldest(Count);
        Start = context;
    }

    /// <summary>Forgets the older half, so that trimming costs O(1) per operation.</summary>
    public void DropOlderHalf() => DropOldest((Count + 1) / 2);

    /// <summary>
    /// The first <paramref name="countMax"/> removals with a sequence in (from, to]; <paramref name="from"/> must not lie below
    /// <see cref="Start"/>.
    /// </summary>
    public ImmutableArray<Removal> Between(ulong from, ulong to, int countMax)
    {
        if (from < Start)
        {
            throw new InvariantViolationException($"Cannot read the operations after {from}, because the log starts at {Start}.");
        }

        var between = ImmutableArray.CreateBuilder<Removal>((int)Math.Min(to - from, 8));

        // Searches backwards from the newest page, because most requests ask only for recent removals.
        var page = _pages.Count;
        while (page > 0 && _pages[page - 1][^1].Sequence > from)
        {
            page--;
        }

        for (; page < _pages.Count && between.Count < countMax && _pages[page][0].Sequence <= to; page++)
        {
            var (first, end) = (FirstAfter(_pages[page], from), FirstAfter(_pages[page], to));
            for (var index = first; index < end && between.Count < countMax; index++)
            {
                between.Add(RemovalOf(_pages[page][index]));
            }
        }

        return between.DrainToImmutable();
    }

    private Removal RemovalOf(Entry entry)
    {
        var removal = new Removal(entry.Sequence, entry.Removed, (RemovalCause)entry.Cause);
        var index = _withDetails.Count == 0 ? -1 : _withDetails.BinarySearch(removal, BySequence);
        return index >= 0 ? _withDetails[index] : removal;
    }

    private void DropOldest(int count)
    {
        Count -= count;
        for (var number = 0; count > 0; number++)
        {
            var page = _pages[number];
            var dropped = Math.Min(count, page.Count);
            Start = page[dropped - 1].Sequence;
            page.RemoveRange(0, dropped);
            count -= dropped;
        }

        _pages.ForEach(page => Resize(page, page.Count));
        _pages.RemoveAll(page => page.Count == 0);
        DropOldDetails();
    }

    private void DropOldDetails()
    {
        var count = 0;
        for (; count < _withDetails.Count && _withDetails[count].Sequence <= Start; count++)
        {
            budget.Bytes -= BytesOfDetails(_withDetails[count]);
        }

        _withDetails.RemoveRange(0, count);
        _withDetails.TrimExcess();
    }

    private void Resize(List<Entry> page, int capacity)
    {
        budget.Bytes += (long)(capacity - page.Capacity) * BytesPerRemoval;
        page.Capacity = capacity;
    }

    private static int BytesOfDetails(Removal removal) =>
        removal.Text is { } text ? DetailsBytes + StringHeaderBytes + (sizeof(char) * text.Length) : DetailsBytes;

    private static int FirstAfter(List<Entry> page, ulong sequence) =>
        page.BinarySearch(new Entry(sequence, 0, 0)) is var index && index >= 0 ? index + 1 : ~index;

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Entry(ulong Sequence, ulong Removed, byte Cause) : IComparable<Entry>
    {
        public int CompareTo(Entry other) => Sequence.CompareTo(other.Sequence);
    }
}

/// <summary>An upper bound of the memory that all operation logs of one shard use.</summary>
internal sealed class LogBudget
{
    public long Bytes { get; set; }
}
