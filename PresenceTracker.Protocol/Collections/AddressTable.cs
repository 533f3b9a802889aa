using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// A map from addresses to values. Lookups use a hash table, because every message needs one. Enumeration is in address order, because hash
/// order differs between processes, and a simulation must be repeatable.
/// </summary>
internal sealed class AddressTable<TValue>
{
    private readonly LookupTable<string, TValue> _byAddress = new();
    private readonly List<string> _addresses = [];
    private readonly List<TValue> _values = [];

    public int Count => _values.Count;

    /// <summary>The values, in address order.</summary>
    public IReadOnlyList<TValue> Values => _values;

    public TValue this[string address] => _byAddress.TryGet(address, out var value) ? value : throw new KeyNotFoundException(address);

    public bool TryGet(string address, [MaybeNullWhen(false)] out TValue value) => _byAddress.TryGet(address, out value);

    public bool Contains(string address) => _byAddress.Contains(address);

    /// <summary>Adds the value. The address must not be in the table yet.</summary>
    public void Add(string address, TValue value)
    {
        var index = ~_addresses.BinarySearch(address, StringComparer.Ordinal);
        _addresses.Insert(index, address);
        _values.Insert(index, value);
        _byAddress[address] = value;
    }

    public void Remove(string address)
    {
        if (!_byAddress.Remove(address))
            return;

        var index = _addresses.BinarySearch(address, StringComparer.Ordinal);
        _addresses.RemoveAt(index);
        _values.RemoveAt(index);
    }

    /// <summary>Returns all values in address order. Starts after that address and wraps around.</summary>
    public IEnumerable<TValue> After(string address)
    {
        var index = _addresses.BinarySearch(address, StringComparer.Ordinal);
        var next = index < 0 ? ~index : index + 1;
        for (var i = 0; i < _values.Count; i++)
        {
            yield return _values[(next + i) % _values.Count];
        }
    }
}
