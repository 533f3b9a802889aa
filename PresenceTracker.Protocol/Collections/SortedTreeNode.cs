namespace PresenceTracker.Protocol.Collections;

/// <summary>A node of a <see cref="SortedTree{TValue}"/>: a leaf with entries, or a branch with the nodes below it.</summary>
/// <param name="editor">The token of the edit that created the node and may change it in place. Any other edit copies it.</param>
internal abstract class SortedTreeNode<TValue>(object editor, int count)
{
    public const int CountMax = KeyTags.CountMax;

    // Arrays grow in small steps, because most topics are small and fit into one partly filled leaf.
    private const int CapacityStep = 4;

    /// <summary>The number of entries in a leaf, or of children in a branch.</summary>
    public int Count { get; protected set; } = count;

    /// <summary>The number of keys in this subtree. Read it only in a completed tree, because branches cache it.</summary>
    public virtual int KeyCount => Count;

    public bool IsSmall => Count < CountMax / 4;

    public abstract string FirstKey { get; }

    /// <returns>This node if the given editor made it; otherwise a copy that the editor may change.</returns>
    public SortedTreeNode<TValue> EditableBy(object other) => ReferenceEquals(editor, other) ? this : Copy(other);

    public abstract void RemoveAt(int index);

    /// <summary>Moves the items from the index onwards into a new right sibling.</summary>
    public abstract SortedTreeNode<TValue> SplitAt(int index, object editor);

    /// <summary>Appends all items of the right sibling, which must be of the same kind.</summary>
    public abstract void Append(SortedTreeNode<TValue> right);

    protected abstract SortedTreeNode<TValue> Copy(object editor);

    /// <summary>Returns a copy of a range of the array, with room for more items.</summary>
    protected static T[] CopyRange<T>(T[] items, int index, int count)
    {
        var part = new T[CapacityFor(count)];
        Array.Copy(items, index, part, 0, count);
        return part;
    }

    protected static void Insert<T>(ref T[] items, int count, int index, T item)
    {
        if (count == items.Length)
            Array.Resize(ref items, CapacityFor(count));

        Array.Copy(items, index, items, index + 1, count - index);
        items[index] = item;
    }

    protected static void Remove<T>(T[] items, int count, int index)
    {
        Array.Copy(items, index + 1, items, index, count - index - 1);
        items[count - 1] = default!;
    }

    protected static void Append<T>(ref T[] items, int count, T[] more, int moreCount)
    {
        if (count + moreCount > items.Length)
            Array.Resize(ref items, CapacityFor(count + moreCount));

        Array.Copy(more, 0, items, count, moreCount);
    }

    private static int CapacityFor(int count) => Math.Min(CountMax, (count + CapacityStep) / CapacityStep * CapacityStep);
}
