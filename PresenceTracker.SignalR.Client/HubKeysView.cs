using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>Selected users of one topic, such as friends. Create it with <see cref="PresenceHubClient.WatchKeys"/>.</summary>
public sealed class HubKeysView : HubView
{
    private readonly ViewSelection<ListedKey> _selection;

    internal HubKeysView(Reconciler reconciler, string topic, IEnumerable<string> keys)
        : base(reconciler)
    {
        Topic = NameLimits.CheckTopic(topic);
        _selection = new(reconciler.Views, topic, preview: 0, (data, key) => data.Users.GetValueOrDefault(key));
        SetKeys(keys);
    }

    /// <summary>The name of the topic.</summary>
    public string Topic { get; }

    /// <summary>An immutable snapshot of the selected users who are in the topic, by key. Offline users are absent.</summary>
    public ImmutableSortedDictionary<string, ListedKey> Users => Loop.Read(() => _selection.Values);

    private protected override IEnumerable<ViewPart> Parts => _selection.Parts;

    /// <summary>Replaces the keys, without waiting for the server. Users who remain selected stay listed throughout.</summary>
    /// <exception cref="ArgumentException">
    /// A key is null, empty, longer than 256 bytes, not valid Unicode, or <c>__proto__</c>. The view is unchanged.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The view or the client has been disposed.</exception>
    public void SetKeys(IEnumerable<string> keys) => ChangeQuery(NameLimits.CheckKeys(keys), names => _selection.SetNames(this, names));

    private protected override bool ReadData() => _selection.ReadValues();

    private protected override void Unsubscribe() => _selection.SetNames(this, KeysSubscription.NoKeys);
}
