namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The application's open views, and the server views that supply them. Used only under the client's lock.</summary>
/// <param name="add">Adds a subscription to the reconciler.</param>
internal sealed class ViewRegistry(Reconciler reconciler, Action<Subscription> add)
{
    private readonly Dictionary<string, HubViewSubscription> _subscriptionsById = new(StringComparer.Ordinal);
    private readonly Dictionary<(string? Topic, int Preview), SharedView> _sharedByTopic = [];

    // Ids are never reused, so a late frame of a closed view cannot reach another one.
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

    /// <summary>Returns what serves the keys views of a topic or, if the topic is null, the counts views.</summary>
    public SharedView GetOrAddShared(string? topic, int preview)
    {
        if (!_sharedByTopic.TryGetValue((topic, preview), out var shared))
            _sharedByTopic[(topic, preview)] = shared = new SharedView(this, topic, preview);
        return shared;
    }

    public void RemoveShared(string? topic, int preview) => _sharedByTopic.Remove((topic, preview));
}
