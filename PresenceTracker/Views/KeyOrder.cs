namespace PresenceTracker.Views;

/// <summary>The keys of one state of a topic in ordinal order, with access by position in O(log n). Immutable.</summary>
internal class KeyOrder(TopicView state)
{
    public TopicView State => state;

    /// <returns>Null if the key is not present.</returns>
    public virtual int? IndexOf(string key) => state.IndexOfKey(key);

    public virtual IEnumerable<string> KeysFrom(int index) => state.KeysFrom(index);
}
