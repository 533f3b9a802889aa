using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>
/// An immutable sorted list with access by position, as a B+ tree. Lookups and changes are O(log n). The immutable collections of .NET
/// allocate an object for each row, which makes the first sort of a large topic slow.
/// </summary>
internal sealed class SortedRows<TRow>
    where TRow : struct, IComparable<TRow>
{
    // RankedRows has one bit of a uint for each item of a node.
    private const int WidthMax = 32;

    // A leaf has only rows, and a branch has only children. Nodes are removed when they are empty, and never merged.
    private readonly TRow[] _rows = [];
    private readonly SortedRows<TRow>[] _children = [];
    private readonly TRow _first;

    private SortedRows(TRow[] rows) => (_rows, _first, Count) = (rows, rows.FirstOrDefault(), rows.Length);

    private SortedRows(SortedRows<TRow>[] children) =>
        (_children, _first, Count) = (children, children[0]._first, children.Sum(child => child.Count));

    public static SortedRows<TRow> Empty { get; } = new(rows: []);

    public int Count { get; }

    public bool IsLeaf => _children.Length == 0;

    public ReadOnlySpan<TRow> Rows => _rows;

    public ReadOnlySpan<SortedRows<TRow>> Children => _children;

    /// <summary>The indexes of this node's rows or children in a second order. Only <see cref="RankedRows"/> uses this.</summary>
    public byte[]? Ranking { get; set; }

    /// <param name="rows">In ascending order.</param>
    public static SortedRows<TRow> Of(TRow[] rows) => RootOf(Leaves(rows));

    public SortedRows<TRow> Add(TRow row) => RootOf(Edit(row, isAdded: true));

    /// <param name="row">Must be in the list.</param>
    public SortedRows<TRow> Remove(TRow row) => RootOf(Edit(row, isAdded: false));

    /// <returns>The row's position, or the bitwise complement of the position that it would have.</returns>
    public int BinarySearch(TRow row)
    {
        if (IsLeaf)
            return _rows.AsSpan().BinarySearch(row);

        var child = ChildFor(row);
        var (skipped, found) = (RowsBefore(child), _children[child].BinarySearch(row));
        return found >= 0 ? skipped + found : ~(skipped + ~found);
    }

    public int RowsBefore(int child)
    {
        var rows = 0;
        foreach (var earlier in _children.AsSpan(0, child))
            rows += earlier.Count;
        return rows;
    }

    public IEnumerable<TRow> RowsIn(RowRange range)
    {
        for (var position = range.Start; position < range.End; )
        {
            for (var (leaf, index) = Locate(position); index < leaf.Length && position < range.End; index++, position++)
                yield return leaf[index];
        }
    }

    private static SortedRows<TRow> RootOf(SortedRows<TRow>[] nodes) =>
        nodes switch
        {
            [] => Empty,
            [var root] => root,
            _ => RootOf(Branches(nodes)),
        };

    private static SortedRows<TRow>[] Leaves(TRow[] rows) => [.. Split(rows).Select(part => new SortedRows<TRow>(part))];

    private static SortedRows<TRow>[] Branches(SortedRows<TRow>[] children) =>
        [.. Split(children).Select(part => new SortedRows<TRow>(part))];

    // An overfull node is halved, so that both parts have room to grow.
    private static IEnumerable<T[]> Split<T>(T[] items) =>
        items.Length is > 0 and <= WidthMax ? [items] : items.Chunk(Math.Min(WidthMax, (items.Length / 2) + 1));

    /// <returns>The zero to two nodes that replace this one.</returns>
    private SortedRows<TRow>[] Edit(TRow row, bool isAdded)
    {
        if (IsLeaf)
        {
            var index = BinarySearch(row);
            return Leaves(
                isAdded
                    ? [.. _rows.AsSpan(0, ~index), row, .. _rows.AsSpan(~index)]
                    : [.. _rows.AsSpan(0, index), .. _rows.AsSpan(index + 1)]
            );
        }

        var child = ChildFor(row);
        return Branches([.. _children.AsSpan(0, child), .. _children[child].Edit(row, isAdded), .. _children.AsSpan(child + 1)]);
    }

    private int ChildFor(TRow row)
    {
        var found = _children.AsSpan().BinarySearch(new ByFirstRow(row));
        return found >= 0 ? found : Math.Max(0, ~found - 1);
    }

    private (TRow[] Leaf, int Index) Locate(int position)
    {
        foreach (var child in _children)
        {
            if (position < child.Count)
                return child.Locate(position);
            position -= child.Count;
        }

        return (_rows, position);
    }

    private readonly struct ByFirstRow(TRow row) : IComparable<SortedRows<TRow>>
    {
        public int CompareTo(SortedRows<TRow>? other) => row.CompareTo(other!._first);
    }
}
