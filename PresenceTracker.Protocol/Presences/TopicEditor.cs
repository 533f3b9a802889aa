namespace PresenceTracker.Protocol.Presences;

/// <summary>Builds the next view of a topic by applying several changes to the previous view. Not thread-safe.</summary>
internal sealed class TopicEditor
{
    private readonly SortedTreeEditor<KeyPresences> _keys = new();
    private string _topic = "";
    private int _metaCount;

    /// <summary>Starts editing another view.</summary>
    /// <param name="editToken">Passed on to <see cref="SortedTreeEditor{TValue}.Begin"/>.</param>
    public void Begin(TopicView view, object? editToken = null)
    {
        _topic = view.Topic;
        _metaCount = view.MetaCount;
        _keys.Begin(view.Tree, editToken);
    }

    /// <summary>The presences of one key, the changes included; empty if it is not here.</summary>
    public KeyPresences GetByKey(string key) => _keys.TryGet(key, out var presences) ? presences : default;

    /// <returns>All presences of its key.</returns>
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
