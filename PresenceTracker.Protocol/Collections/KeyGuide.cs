namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// Finds the position of a key among sorted keys, mostly without reading those keys, which are scattered in memory. It strips their common
/// prefix, as a prefix B-tree does (Bayer and Unterauer, 1977), and stores the next few characters of each key side by side. Immutable.
/// </summary>
internal sealed class KeyGuide
{
    private const int MarkLength = sizeof(ulong) / sizeof(char);

    private readonly string[] _keys;
    private readonly string _prefix;
    private readonly ulong[] _marks;

    /// <param name="keys">At least one key, in ascending order. The array is not copied.</param>
    public KeyGuide(string[] keys)
    {
        _keys = keys;

        // The keys between the first and the last share the prefix that these two have in common.
        _prefix = keys[0][..keys[0].AsSpan().CommonPrefixLength(keys[^1])];
        _marks = Array.ConvertAll(keys, MarkOf);
    }

    /// <returns>How many of the keys are less than or equal to the given key.</returns>
    public int CountUpTo(string key)
    {
        if (!key.AsSpan().StartsWith(_prefix))
        {
            return string.CompareOrdinal(_keys[0], key) < 0 ? _keys.Length : 0;
        }

        var mark = MarkOf(key);
        var marks = _marks;
        var (low, high) = (0, marks.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var other = marks[middle];
            (low, high) =
                other < mark || (other == mark && string.CompareOrdinal(_keys[middle], key) <= 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>
    /// Packs the first characters after the prefix into a number. If two keys give different numbers, the key with the lower number sorts
    /// first.
    /// </summary>
    private ulong MarkOf(string key)
    {
        ulong mark = 0;
        for (var i = _prefix.Length; i < _prefix.Length + MarkLength; i++)
        {
            mark = (mark << 16) | (i < key.Length ? key[i] : '\0');
        }

        return mark;
    }
}
