namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Stores the live entries of one replica by dot, in pages of sorted lists, so that an entry costs little more than its array slot. Dots
/// mostly arrive in ascending order, which fills each page.
/// </summary>
/// <remarks>A dot is the sequence number of the operation that last wrote a presence.</remarks>
internal sealed class EntriesByDot
{
    private const int PageMax = 128;

    // Sorted by the smallest dot that each page may contain.
    private readonly List<Page> _pages = [];

    public ulong HighestDot => _pages.Count == 0 ? 0 : _pages[^1].Items[^1].Dot;

    public Presence? Get(ulong dot) =>
        _pages.Count > 0 && _pages[PageOf(dot)] is var page && page.IndexOf(dot) is var index and >= 0 ? page.Items[index] : null;

    public bool Add(Presence entry)
    {
        if (_pages.Count == 0)
        {
            _pages.Add(Page.Of([entry]));
            return true;
        }

        var number = PageOf(entry.Dot);
        var page = _pages[number];
        var index = page.IndexOf(entry.Dot);
        if (index >= 0)
        {
            return false;
        }

        if (page.Items.Count < PageMax)
        {
            // A list would double its capacity beyond what a page can use.
            if (page.Items.Count == page.Items.Capacity)
                page.Items.Capacity = Math.Min(PageMax, 2 * page.Items.Count);
            page.Items.Insert(~index, entry);
            _pages[number] = page with { First = Math.Min(page.First, entry.Dot) };
        }
        else if (~index == PageMax)
        {
            _pages.Insert(number + 1, Page.Of([entry]));
        }
        else
        {
            _pages[number] = page with { Items = page.Items[..(PageMax / 2)] };
            _pages.Insert(number + 1, Page.Of(page.Items[(PageMax / 2)..]));
            Add(entry);
        }

        return true;
    }

    public bool Remove(ulong dot)
    {
        var number = PageOf(dot);
        if (_pages.Count == 0 || _pages[number].IndexOf(dot) is not (var index and >= 0))
        {
            return false;
        }

        _pages[number].Items.RemoveAt(index);
        if (_pages[number].Items.Count == 0)
        {
            _pages.RemoveAt(number);
        }
        else if (_pages[number].Items.Count < PageMax / 4)
        {
            Merge(number);
            Merge(Math.Max(0, number - 1));
        }

        return true;
    }

    /// <summary>
    /// Returns the entries with a dot in (from, to], in dot order. The caller must finish enumerating before the entries change.
    /// </summary>
    public IEnumerable<Presence> Between(ulong from, ulong to)
    {
        for (var number = PageOf(from); number < _pages.Count; number++)
        {
            var page = _pages[number];
            for (var index = page.IndexAfter(from); index < page.Items.Count; index++)
            {
                if (page.Items[index].Dot > to)
                {
                    yield break;
                }

                yield return page.Items[index];
            }
        }
    }

    /// <summary>Returns the entries up to and including this dot, in descending dot order.</summary>
    public IEnumerable<Presence> DescendingFrom(ulong dot)
    {
        for (var number = Math.Min(PageOf(dot), _pages.Count - 1); number >= 0; number--)
        {
            var page = _pages[number];
            for (var index = page.IndexAfter(dot) - 1; index >= 0; index--)
            {
                yield return page.Items[index];
            }
        }
    }

    /// <summary>Merges a page with the next page if both are small.</summary>
    private void Merge(int number)
    {
        if (number + 1 < _pages.Count && _pages[number].Items.Count + _pages[number + 1].Items.Count <= PageMax * 3 / 4)
        {
            _pages[number] = _pages[number] with { Items = [.. _pages[number].Items, .. _pages[number + 1].Items] };
            _pages.RemoveAt(number + 1);
        }
    }

    /// <summary>Returns the index of the page that contains the dot, or would contain it; 0 if there is no page.</summary>
    private int PageOf(ulong dot)
    {
        var (low, high) = (0, _pages.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            (low, high) = _pages[middle].First <= dot ? (middle, high) : (low, middle - 1);
        }

        return low;
    }

    /// <param name="First">A lower bound of the dots in this page. All dots in earlier pages are below it.</param>
    private readonly record struct Page(ulong First, List<Presence> Items)
    {
        public static Page Of(List<Presence> items) => new(items[0].Dot, items);

        /// <returns>The index of the dot; if it is absent, the complement of the index where it would be inserted.</returns>
        public int IndexOf(ulong dot)
        {
            if (dot < First)
            {
                return ~0;
            }

            // Dots rise by at least 1, so the index is at most dot - First. If few entries were removed, the dot is right there.
            var high = (int)Math.Min((ulong)Items.Count - 1, dot - First);
            var low = 0;
            var middle = high;
            while (low <= high)
            {
                var found = Items[middle].Dot;
                if (found == dot)
                {
                    return middle;
                }

                (low, high) = found < dot ? (middle + 1, high) : (low, middle - 1);
                middle = (low + high) / 2;
            }

            return ~low;
        }

        public int IndexAfter(ulong dot) => IndexOf(dot) is var index && index >= 0 ? index + 1 : ~index;
    }
}
