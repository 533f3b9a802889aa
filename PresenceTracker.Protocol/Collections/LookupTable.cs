#pragma warning disable RS0030 // Hash tables are allowed here, because these wrappers never expose their order.
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// A hash table without enumeration. Hash order differs between processes, so protocol code that depended on it could not be replayed in
/// the simulator.
/// </summary>
internal sealed class LookupTable<TKey, TValue>(IEqualityComparer<TKey>? comparer = null)
    where TKey : notnull
{
    private readonly Dictionary<TKey, TValue> _items = new(comparer);

    public TValue this[TKey key]
    {
        set => _items[key] = value;
    }

    public int Count => _items.Count;

    public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value) => _items.TryGetValue(key, out value);

    /// <summary>Finds a key by another type. The comparer must be an <see cref="IAlternateEqualityComparer{TAlternate, T}"/>.</summary>
    public TValue? Find<TAlternate>(TAlternate name)
        where TAlternate : notnull => _items.GetAlternateLookup<TAlternate>().TryGetValue(name, out var value) ? value : default;

    /// <summary>
    /// Returns a reference to the key's value. Adds a new key with the default value. The reference is valid until the next change.
    /// </summary>
    public ref TValue? GetOrAddRef(TKey key) => ref CollectionsMarshal.GetValueRefOrAddDefault(_items, key, out _);

    public bool Contains(TKey key) => _items.ContainsKey(key);

    public bool Remove(TKey key) => _items.Remove(key);

    public bool Remove(TKey key, [MaybeNullWhen(false)] out TValue value) => _items.Remove(key, out value);

    public void Clear() => _items.Clear();

    /// <summary>Releases the memory of removed items, if they were the majority.</summary>
    public void TrimExcess()
    {
        if (_items.Count < _items.Capacity / 4)
            _items.TrimExcess();
    }
}

/// <summary>
/// A hash set of items that contain their own keys, so that no key is stored separately. The set never exposes its hash order.
/// </summary>
/// <param name="comparer">
/// Compares items. If it implements <see cref="IAlternateEqualityComparer{TAlternate, T}"/>, it also finds them by other types.
/// </param>
internal sealed class LookupSet<TItem>(IEqualityComparer<TItem> comparer)
    where TItem : class
{
    private readonly HashSet<TItem> _items = new(comparer);

    public int Count => _items.Count;

    public bool Add(TItem item) => _items.Add(item);

    public bool Remove(TItem item) => _items.Remove(item);

    public bool Contains(TItem item) => _items.Contains(item);

    public bool TryGet(TItem equalItem, [MaybeNullWhen(false)] out TItem item) => _items.TryGetValue(equalItem, out item);

    public bool TryGet<TAlternate>(TAlternate name, [MaybeNullWhen(false)] out TItem item)
        where TAlternate : allows ref struct => _items.GetAlternateLookup<TAlternate>().TryGetValue(name, out item);

    /// <summary>
    /// Projects each item to any number of results, and returns them sorted by key. Keys must be unique, or the hash order would show.
    /// </summary>
    public List<TResult> Sorted<TResult, TKey>(Func<TItem, IEnumerable<TResult>> selector, Func<TResult, TKey> key) =>
        [.. _items.SelectMany(selector).OrderBy(key)];
}
