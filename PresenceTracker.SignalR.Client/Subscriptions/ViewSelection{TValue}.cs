using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The names (keys or topics) that one view selects from a <see cref="SharedView"/>, and their current values.</summary>
/// <param name="topic">Null for counts.</param>
internal sealed class ViewSelection<TValue>(
    ViewRegistry registry,
    string? topic,
    Func<ViewData, Dictionary<string, TValue>> valuesOf,
    int preview = 0
)
    where TValue : class
{
    private (string Name, HubViewSubscription Subscription)[] _sources = [];
    private bool _hasRemovedValues;

    public ImmutableSortedDictionary<string, TValue> Values { get; private set; } =
        ImmutableSortedDictionary.Create<string, TValue>(StringComparer.Ordinal);

    /// <inheritdoc cref="HubView.Sources"/>
    public IEnumerable<(IViewSource Subscription, bool HasResult)> Sources =>
        _sources.Select(source => ((IViewSource)source.Subscription, source.Subscription.Data?.Query.Names!.Contains(source.Name) == true));

    public void SetNames(HubView view, ImmutableSortedSet<string> names)
    {
        var shared = registry.GetOrAddShared(topic, preview);
        shared.SetNames(view, names);
        _sources = [.. names.Select(name => (name, shared.SubscriptionOf(name)))];
        var kept = Values.RemoveRange(Values.Keys.Where(name => !names.Contains(name)));
        _hasRemovedValues |= kept.Count < Values.Count;
        Values = kept;
    }

    /// <returns>Whether <see cref="Values"/> has changed since the last call.</returns>
    public bool ReadValues()
    {
        var hasChanged = _hasRemovedValues;
        _hasRemovedValues = false;
        foreach (var (name, subscription) in _sources)
        {
            var latest = subscription.Data is { } data ? valuesOf(data).GetValueOrDefault(name) : null;
            if (Equals(latest, Values.GetValueOrDefault(name)))
                continue;

            Values = latest is null ? Values.Remove(name) : Values.SetItem(name, latest);
            hasChanged = true;
        }

        return hasChanged;
    }
}
