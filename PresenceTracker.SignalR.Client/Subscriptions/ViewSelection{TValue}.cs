using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>One view's names (watched keys or counted topics) and their values, read from subscriptions shared with other views.</summary>
/// <param name="topic">The topic of the keys; null if the view counts topics, listing <c>preview</c> keys of each.</param>
internal sealed class ViewSelection<TValue>(ViewRegistry registry, string? topic, int preview, Func<ViewData, string, TValue?> find)
    where TValue : class
{
    private (string Name, HubViewSubscription Source)[] _selected = [];
    private string[] _deselected = [];

    public ImmutableSortedDictionary<string, TValue> Values { get; private set; } =
        ImmutableSortedDictionary.Create<string, TValue>(StringComparer.Ordinal);

    /// <summary>For each name, whether the server has answered a query that includes it. The view derives its status from these.</summary>
    public IEnumerable<ViewPart> Parts =>
        _selected.Select(item => item.Source.AsPart(hasResult: item.Source.Data?.Query.Names!.Contains(item.Name) == true));

    /// <summary>The values of deselected names remain until the next <see cref="ReadValues"/>.</summary>
    public void SetNames(HubView view, ImmutableSortedSet<string> names)
    {
        var shared = registry.GetOrAddShared(topic, preview);
        shared.SetNames(view, names);
        _selected = [.. names.Select(name => (name, shared.SubscriptionOf(name)))];
        _deselected = [.. Values.Keys.Where(name => !names.Contains(name))];
    }

    /// <returns>Whether <see cref="Values"/> has changed.</returns>
    public bool ReadValues()
    {
        var before = Values;
        (Values, _deselected) = (Values.RemoveRange(_deselected), []);
        foreach (var (name, source) in _selected)
            Values = source.Data is { } data && find(data, name) is { } value ? Values.SetItem(name, value) : Values.Remove(name);
        return Values != before;
    }
}
