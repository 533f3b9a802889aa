namespace PresenceTracker.Protocol.Presences;

/// <summary>Builds a topic's next view (an immutable snapshot of its presences by key) from the previous one. Not thread-safe.</summary>
internal sealed class TopicEditor
{
    private readonly SortedTreeEditor<KeyPresences> _keys = new();
    private string _topic = "";
    private int _metaCount;

    /// <param name="editToken">Marks the tree nodes that this edit creates. See <see cref="SortedTreeEditor{TValue}.Begin"/>.</param>
    public void Begin(TopicView view, object? editToken = null)
    {
        _topic = view.Topic;
        _metaCount = view.MetaCount;
        _keys.Begin(view.Tree, editToken);
    }

    /// <summary>The presences of one key, the changes included; empty if it is not here.</summary>
    public KeyPresences GetByKey(string key) => _keys.TryGet(key, out var presences) ? presences : default;

    /// <summary>Adds a presence, which then shares the topic and key strings to save memory. Returns all presences of its key.</summary>
    public KeyPresences Add(Presence presence)
    {
        ref var present = ref _keys.GetOrAddRef(presence.Key);
        presence.ShareNames(_topic, present.Count > 0 ? present[0].Key : presence.Key);
        present = present.With(presence);
        _metaCount++;
        return present;
    }

    /// <exception cref="InvariantViolationException">The presence is not in the topic.</exception>
    public void Remove(Presence presence)
    {
        var rest = GetByKey(presence.Key).Without(presence);
        if (rest.Count == 0)
        {
            _keys.Remove(presence.Key);
        }
        else
        {
            _keys.Set(presence.Key, rest);
        }

        _metaCount--;
    }

    /// <summary>Returns a snapshot of the topic. Later changes do not affect it.</summary>
    public TopicView Complete(ulong version) => new(_topic, version, _keys.Complete(), _metaCount);
}
