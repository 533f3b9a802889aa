namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// Finds the position of a key among sorted keys, mostly without reading those keys, which are scattered in memory. It strips their common
/// prefix, as a prefix B-tree does (Bayer and Unterauer, 1977), and stores the next few characters of each key side by side. Immutable.
/// </summary>
internal sealed class KeyIndex
{
    private const int PackedLength = sizeof(ulong) / sizeof(char);

    private readonly string[] _keys;
    private readonly string _prefix;
    private readonly ulong[] _packedKeys;

    /// <param name="keys">At least one key, in ascending order. The array is not copied.</param>
    public KeyIndex(string[] keys)
    {
        _keys = keys;

        // The keys between the first and the last share the prefix that these two have in common.
        _prefix = keys[0][..keys[0].AsSpan().CommonPrefixLength(keys[^1])];
        _packedKeys = Array.ConvertAll(keys, Pack);
    }

    /// <returns>How many of the keys are less than or equal to the given key.</returns>
    public int CountUpTo(string key)
    {
        if (!key.AsSpan().StartsWith(_prefix))
        {
            return string.CompareOrdinal(_keys[0], key) < 0 ? _keys.Length : 0;
        }

        var packed = Pack(key);
        var packedKeys = _packedKeys;
        var (low, high) = (0, packedKeys.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var other = packedKeys[middle];
            (low, high) =
                other < packed || (other == packed && string.CompareOrdinal(_keys[middle], key) <= 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>
    /// Packs the first characters after the prefix into a number. If two keys give different numbers, the key with the lower number sorts
    /// first.
    /// </summary>
    private ulong Pack(string key)
    {
        ulong packed = 0;
        for (var i = _prefix.Length; i < _prefix.Length + PackedLength; i++)
        {
            packed = (packed << 16) | (i < key.Length ? key[i] : '\0');
        }

        return packed;
    }
}
