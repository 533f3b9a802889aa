namespace PresenceTracker.Views;

/// <summary>
/// An immutable sorted list with access by position, as a B+ tree. Lookups and changes are O(log n). The immutable collections of .NET
/// allocate an object for each row, which makes the first sort of a large topic slow.
/// </summary>
internal sealed class SortedRows
{
    private const int WidthMax = 32;

    // A leaf has only rows, and a branch has only children. Nodes are removed when they are empty, and never merged.
    private readonly IndexRow[] _rows = [];
    private readonly SortedRows[] _children = [];
    private readonly IndexRow _first;

    private SortedRows(IndexRow[] rows) => (_rows, _first, Count) = (rows, rows.FirstOrDefault(), rows.Length);

    private SortedRows(SortedRows[] children) =>
        (_children, _first, Count) = (children, children[0]._first, children.Sum(child => child.Count));

    public static SortedRows Empty { get; } = new(rows: []);

    public int Count { get; }

    private bool IsLeaf => _children.Length == 0;

    /// <param name="rows">In ascending order.</param>
    public static SortedRows Of(IndexRow[] rows) => RootOf(Leaves(rows));

    public SortedRows Add(IndexRow row) => RootOf(Edit(row, isAdded: true));

    /// <param name="row">Must be in the list.</param>
    public SortedRows Remove(IndexRow row) => RootOf(Edit(row, isAdded: false));

    /// <returns>The row's position, or the bitwise complement of the position that it would have.</returns>
    public int BinarySearch(IndexRow row)
    {
        if (IsLeaf)
            return _rows.AsSpan().BinarySearch(row);

        var (child, skipped) = (ChildFor(row), 0);
        foreach (var earlier in _children.AsSpan(0, child))
            skipped += earlier.Count;
        var found = _children[child].BinarySearch(row);
        return found >= 0 ? skipped + found : ~(skipped + ~found);
    }

    public IEnumerable<string> KeysIn(RowRange range)
    {
        for (var position = range.Start; position < range.End; )
        {
            for (var (leaf, index) = Locate(position); index < leaf.Length && position < range.End; index++, position++)
                yield return leaf[index].Key;
        }
    }

    private static SortedRows RootOf(SortedRows[] nodes) =>
        nodes switch
        {
            [] => Empty,
            [var root] => root,
            _ => RootOf(Branches(nodes)),
        };

    private static SortedRows[] Leaves(IndexRow[] rows) => [.. Split(rows).Select(part => new SortedRows(part))];

    private static SortedRows[] Branches(SortedRows[] children) => [.. Split(children).Select(part => new SortedRows(part))];

    // An overfull node is halved, so that both parts have room to grow.
    private static IEnumerable<T[]> Split<T>(T[] items) =>
        items.Length is > 0 and <= WidthMax ? [items] : items.Chunk(Math.Min(WidthMax, (items.Length / 2) + 1));

    /// <returns>The zero to two nodes that replace this one.</returns>
    private SortedRows[] Edit(IndexRow row, bool isAdded)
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

    private int ChildFor(IndexRow row)
    {
        var found = _children.AsSpan().BinarySearch(new ByFirstRow(row));
        return found >= 0 ? found : Math.Max(0, ~found - 1);
    }

    private (IndexRow[] Leaf, int Index) Locate(int position)
    {
        foreach (var child in _children)
        {
            if (position < child.Count)
                return child.Locate(position);
            position -= child.Count;
        }

        return (_rows, position);
    }

    private readonly struct ByFirstRow(IndexRow row) : IComparable<SortedRows>
    {
        public int CompareTo(SortedRows? other) => row.CompareTo(other!._first);
    }
}
