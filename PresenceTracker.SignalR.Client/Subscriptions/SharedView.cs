using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Merges many small views, such as one per row of a list, into few server subscriptions. The views all watch keys of one topic, or all
/// count topics; a "name" is such a key or topic. A <c>Part</c> is one subscription, with as many names as fit in a hub call. A name never
/// moves to another part, so adding a name resends only one part's query.
/// </summary>
/// <param name="topic">The topic whose keys are watched; null if the views count topics.</param>
/// <param name="preview">How many keys of each counted topic to list; zero for none. Each size has its own shared view.</param>
internal sealed class SharedView(ViewRegistry registry, string? topic, int preview)
{
    // The server's limit for the topics of one view.
    private const int PartNamesMax = 1_000;

    private readonly Dictionary<HubView, ImmutableSortedSet<string>> _namesByView = [];
    private readonly Dictionary<string, (Part Part, int ViewCount)> _uses = new(StringComparer.Ordinal);
    private readonly List<Part> _parts = [];

    public HubViewSubscription SubscriptionOf(string name) => _uses[name].Part.Subscription;

    public void SetNames(HubView view, ImmutableSortedSet<string> names)
    {
        var previous = _namesByView.GetValueOrDefault(view, KeysSubscription.NoKeys);
        if (names.IsEmpty)
            _namesByView.Remove(view);
        else
            _namesByView[view] = names;

        foreach (var name in previous.Except(names))
            Release(name);
        foreach (var name in names.Except(previous))
            _uses[name] = _uses.TryGetValue(name, out var use) ? (use.Part, use.ViewCount + 1) : (AddToPart(name), 1);

        foreach (var part in _parts)
            part.Subscription.SetQuery(part.Names.IsEmpty ? null : new HubViewQuery(topic, part.Names, Preview: preview));
        _parts.RemoveAll(part => part.Names.IsEmpty);
        if (_namesByView.Count == 0)
            registry.RemoveShared(topic, preview);
    }

    // Includes the comma that follows the name in a JSON array.
    private static int BytesOf(string name) => WireValues.CountJsonBytes(name) + 1;

    private Part AddToPart(string name)
    {
        var bytes = BytesOf(name);
        var part = _parts.Find(other => other.Names.Count < PartNamesMax && other.Bytes + bytes <= WireValues.KeyBatchBytesMax);
        if (part is null)
            _parts.Add(part = new Part(registry.Subscribe(RefreshViews)));

        (part.Names, part.Bytes) = (part.Names.Add(name), part.Bytes + bytes);
        return part;
    }

    private void Release(string name)
    {
        var (part, viewCount) = _uses[name];
        if (viewCount > 1)
        {
            _uses[name] = (part, viewCount - 1);
            return;
        }

        _uses.Remove(name);
        (part.Names, part.Bytes) = (part.Names.Remove(name), part.Bytes - BytesOf(name));
    }

    private void RefreshViews()
    {
        foreach (var view in _namesByView.Keys)
            view.Refresh();
    }

    private sealed class Part(HubViewSubscription subscription)
    {
        public HubViewSubscription Subscription => subscription;

        public ImmutableSortedSet<string> Names { get; set; } = KeysSubscription.NoKeys;

        public int Bytes { get; set; }
    }
}
