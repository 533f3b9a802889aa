namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// A leaf of a copy-on-write B+ tree, with keys and values in key order. Only the edit that created it (<c>editor</c>) may change it. It
/// also has a one-byte hash (tag) of each key, so that a lookup compares few strings.
/// </summary>
internal sealed class SortedTreeLeaf<TValue> : SortedTreeNode<TValue>
{
    private (string Key, TValue Value)[] _entries;
    private KeyTags _tags;

    // How many entries of the array this leaf shares with leaves of earlier trees, which each read only up to their own count. An append
    // may reuse the array. Any other change to the shared entries must copy it first.
    private int _shared;

    /// <summary>Creates an empty leaf with room for one entry, because many topics have no more.</summary>
    public SortedTreeLeaf(object editor)
        : this(editor, new (string Key, TValue Value)[1], []) { }

    private SortedTreeLeaf(object editor, (string Key, TValue Value)[] entries, ReadOnlySpan<byte> tags)
        : base(editor, tags.Length)
    {
        _entries = entries;
        tags.CopyTo(_tags);
    }

    public override string FirstKey => _entries[0].Key;

    public (string Key, TValue Value) this[int index] => _entries[index];

    private Span<byte> Tags => ((Span<byte>)_tags)[..Count];

    /// <summary>Usually reads one key, whereas <see cref="InsertionIndexOf"/> reads one for each step of a binary search.</summary>
    /// <returns>The index of the key; -1 if the leaf does not have it.</returns>
    public int Find(string key)
    {
        var tag = KeyTags.Of(key);
        var tags = Tags;
        for (var index = 0; tags[index..].IndexOf(tag) is >= 0 and var next; index++)
        {
            index += next;
            if (_entries[index].Key == key)
                return index;
        }

        return -1;
    }

    /// <summary>Returns the index at which to insert a key that is not in the leaf.</summary>
    public int InsertionIndexOf(string key)
    {
        var (low, high) = (0, Count - 1);

        // Check the last key first, because keys often arrive in order and each key that is read may be a cache miss.
        if (high > 0 && string.CompareOrdinal(_entries[high].Key, key) < 0)
            return Count;

        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = string.CompareOrdinal(_entries[middle].Key, key) < 0 ? (middle + 1, high) : (low, middle - 1);
        }

        return low;
    }

    public ref TValue ValueAt(int index)
    {
        if (index < _shared)
            CopyIfShared();
        return ref _entries[index].Value;
    }

    /// <summary>Inserts the key with the default value.</summary>
    public void Insert(int index, string key)
    {
        if (!TryAppend(index, key))
        {
            CopyIfShared();
            Insert(ref _entries, Count, index, (key, default!));
        }

        Count++;
        Tags[index..^1].CopyTo(Tags[(index + 1)..]);
        _tags[index] = KeyTags.Of(key);
    }

    public override void RemoveAt(int index)
    {
        CopyIfShared();
        Remove(_entries, Count, index);
        Tags[(index + 1)..].CopyTo(Tags[index..]);
        Count--;
    }

    public override SortedTreeNode<TValue> SplitAt(int index, object editor)
    {
        CopyIfShared();
        var right = new SortedTreeLeaf<TValue>(editor, CopyRange(_entries, index, Count - index), Tags[index..]);
        Array.Clear(_entries, index, Count - index);
        Count = index;
        return right;
    }

    public override void Append(SortedTreeNode<TValue> right)
    {
        CopyIfShared();
        var leaf = (SortedTreeLeaf<TValue>)right;
        Append(ref _entries, Count, leaf._entries, leaf.Count);
        Count += leaf.Count;
        leaf.Tags.CopyTo(Tags[^leaf.Count..]);
    }

    protected override SortedTreeNode<TValue> Copy(object editor) => new SortedTreeLeaf<TValue>(editor, _entries, Tags) { _shared = Count };

    /// <summary>Claims the next slot of a shared array, unless another copy of the leaf has already claimed it.</summary>
    private bool TryAppend(int index, string key) =>
        _shared > 0
        && index == Count
        && index < _entries.Length
        && Interlocked.CompareExchange(ref _entries[index].Key!, key, null) is null;

    private void CopyIfShared()
    {
        if (_shared == 0)
            return;

        _entries = CopyRange(_entries, 0, Count);
        _shared = 0;
    }
}
