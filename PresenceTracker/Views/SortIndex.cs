namespace PresenceTracker.Views;

/// <summary>The keys of one state of a topic, sorted by a meta field and then by key. Immutable.</summary>
internal sealed class SortIndex : KeyOrder
{
    private readonly string _field;
    private readonly ImmutableSortedSet<Item> _items;

    /// <summary>Sorts all keys. O(n log n).</summary>
    public SortIndex(TopicView state, string field)
        : this(state, field, state.Keys.Select(key => ItemOf(state, key, field)!.Value).ToImmutableSortedSet()) { }

    private SortIndex(TopicView state, string field, ImmutableSortedSet<Item> items)
        : base(state) => (_field, _items) = (field, items);

    /// <summary>Returns the index of a later or earlier state of the topic. O(log n) for each key that differs.</summary>
    public SortIndex At(TopicView other)
    {
        var items = _items.ToBuilder();
        foreach (var key in other.KeysChangedSince(State))
        {
            var (before, after) = (ItemOf(State, key, _field), ItemOf(other, key, _field));
            if (Nullable.Compare(before, after) == 0)
                continue;

            if (before is { } removed)
                items.Remove(removed);
            if (after is { } added)
                items.Add(added);
        }

        return new SortIndex(other, _field, items.ToImmutable());
    }

    public override int? IndexOf(string key) => ItemOf(State, key, _field) is { } item ? _items.IndexOf(item) : null;

    public override IEnumerable<string> KeysFrom(int index)
    {
        for (; index < _items.Count; index++)
            yield return _items[index].Key;
    }

    // A key with several presences sorts by its lowest value. Unlike the latest value, that needs no clock to be the same on all nodes.
    private static Item? ItemOf(TopicView state, string key, string field) =>
        state.GetByKey(key) is { Count: > 0 } presences
            ? presences.Min(presence => new Item(SortValue.Of(presence.Meta, field), key))
            : null;

    private readonly record struct Item(byte[] Value, string Key) : IComparable<Item>
    {
        public int CompareTo(Item other) =>
            Value.AsSpan().SequenceCompareTo(other.Value) is not 0 and var order ? order : string.CompareOrdinal(Key, other.Key);
    }
}
