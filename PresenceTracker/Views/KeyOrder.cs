namespace PresenceTracker.Views;

/// <summary>
/// Keys of one state of a topic, with access by position in O(log n). This base class has all keys, in ordinal order. Immutable.
/// </summary>
internal class KeyOrder(TopicView state)
{
    public TopicView State => state;

    public virtual int Count => state.KeyCount;

    /// <summary>Whether a row of an earlier state has another sort value now.</summary>
    public virtual bool HasMoved(ViewEntry earlier) => false;

    /// <returns>Null if the key is not among these keys.</returns>
    public virtual int? IndexOf(string key) => state.IndexOfKey(key);

    public virtual IEnumerable<string> KeysFrom(int index) => state.KeysFrom(index);
}
