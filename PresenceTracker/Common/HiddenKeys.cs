using System.Collections;

namespace PresenceTracker;

/// <summary>The keys that appear offline to one viewer, such as blocked users. Immutable.</summary>
internal sealed class HiddenKeys : IReadOnlyCollection<string>
{
    // The entry in the hash set, and the header of the string.
    private const int OverheadBytesPerKey = 48;

    private readonly HashSet<string> _keys;

    private HiddenKeys(IEnumerable<string> keys)
    {
        _keys = new(keys, StringComparer.Ordinal);
        Bytes = _keys.Sum(key => OverheadBytesPerKey + ((long)key.Length * sizeof(char)));
    }

    public static HiddenKeys None { get; } = new([]);

    public int Count => _keys.Count;

    /// <summary>An estimate of the memory that the keys use.</summary>
    public long Bytes { get; }

    public bool IsEmpty => this == None;

    public static HiddenKeys Of(IReadOnlyCollection<string> keys) => keys.Count == 0 ? None : new(keys);

    public bool Contains(string key) => _keys.Contains(key);

    /// <summary>
    /// Returns the key to look up for the viewer. A hidden key is replaced by one that was never online, so that its lookup has the same
    /// result, delay and errors as that of an unknown user.
    /// </summary>
    public string Disguise(string key) => Contains(key) ? Guid.NewGuid().ToString() : key;

    public bool SetEquals(HiddenKeys other) => _keys.SetEquals(other._keys);

    /// <summary>The hidden keys that are present in the topic, in any order. The cost follows the smaller of the two sets.</summary>
    public IEnumerable<string> PresentIn(TopicView topic) =>
        IsEmpty ? []
        : Count < topic.KeyCount ? _keys.Where(topic.Contains)
        : topic.Keys.Where(_keys.Contains);

    /// <summary>Returns the topic as the viewer sees it. Do not compare the result's version with those of the tracker.</summary>
    /// <returns>The same object if no hidden key is present.</returns>
    public TopicView Filter(TopicView topic) => PresentIn(topic).ToArray() is { Length: > 0 } present ? topic.Without(present) : topic;

    /// <summary>Returns those of the keys that are not hidden.</summary>
    public IReadOnlyList<string> Filter(IReadOnlyList<string> keys) => IsEmpty ? keys : [.. keys.Where(key => !Contains(key))];

    /// <summary>Counts the keys and presences that the viewer sees.</summary>
    public TopicCount CountVisible(TopicView topic)
    {
        var (keys, metas) = (topic.KeyCount, topic.MetaCount);
        foreach (var key in PresentIn(topic))
            (keys, metas) = (keys - 1, metas - topic.GetByKey(key).Count);
        return new TopicCount(keys, metas);
    }

    public IEnumerator<string> GetEnumerator() => _keys.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
