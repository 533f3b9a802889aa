namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The application's open views (live queries), and the server subscriptions that supply them. Needs the client's lock.</summary>
/// <param name="add">Adds a subscription to the reconciler, which makes the hub calls that keep it open on the server.</param>
internal sealed class ViewRegistry(Reconciler reconciler, Action<Subscription> add)
{
    private readonly Dictionary<string, HubViewSubscription> _subscriptionsById = new(StringComparer.Ordinal);
    private readonly Dictionary<(string? Topic, int Preview), SharedView> _sharedByTopic = [];

    // Ids are never reused, so a late server event for a closed subscription cannot reach another one.
    private long _lastId;

    public HashSet<HubView> OpenViews { get; } = [];

    public HubViewSubscription? Find(string id) => _subscriptionsById.GetValueOrDefault(id);

    public HubViewSubscription Subscribe(Action changed)
    {
        var subscription = new HubViewSubscription(reconciler, $"client-view-{++_lastId}", changed);
        add(_subscriptionsById[subscription.Id] = subscription);
        return subscription;
    }

    public void Remove(HubViewSubscription subscription) => _subscriptionsById.Remove(subscription.Id);

    /// <summary>Returns the subscriptions shared by all views that watch keys of this topic or, for null, that count topics.</summary>
    /// <param name="preview">How many keys of each counted topic to list.</param>
    public SharedView GetOrAddShared(string? topic, int preview)
    {
        if (!_sharedByTopic.TryGetValue((topic, preview), out var shared))
            _sharedByTopic[(topic, preview)] = shared = new SharedView(this, topic, preview);
        return shared;
    }

    public void RemoveShared(string? topic, int preview) => _sharedByTopic.Remove((topic, preview));
}
