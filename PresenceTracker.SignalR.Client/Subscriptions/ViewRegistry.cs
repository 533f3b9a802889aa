using System.Collections.Immutable;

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

    /// <summary>Sets the keys that a view shows of a topic or, if the topic is null, the topics that it counts.</summary>
    /// <returns>The subscription that supplies each name.</returns>
    public (string Name, HubViewSubscription Subscription)[] SetNames(
        HubView view,
        string? topic,
        int preview,
        ImmutableSortedSet<string> names
    )
    {
        var key = (topic, preview);
        if (!_sharedByTopic.TryGetValue(key, out var shared))
            _sharedByTopic[key] = shared = new SharedView(this, topic, preview);

        shared.SetNames(view, names);
        if (shared.IsUnused)
            _sharedByTopic.Remove(key);
        return [.. names.Select(name => (name, shared.SubscriptionOf(name)))];
    }
}
