using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The names (keys or topics) that one view selects from a <see cref="SharedView"/>, and their current values.</summary>
/// <param name="topic">Null for counts.</param>
internal sealed class ViewSelection<TValue>(ViewRegistry registry, string? topic, int preview, Func<ViewData, string, TValue?> find)
    where TValue : class
{
    private (string Name, HubViewSubscription Source)[] _selected = [];
    private string[] _deselected = [];

    public ImmutableSortedDictionary<string, TValue> Values { get; private set; } =
        ImmutableSortedDictionary.Create<string, TValue>(StringComparer.Ordinal);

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
