using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>Whether selected users are online, or when they were last seen. It is the data of Blazor's last-seen component.</summary>
internal sealed class HubLastSeenView : HubView
{
    private ImmutableSortedSet<string> _keys = KeysSubscription.NoKeys;
    private ImmutableDictionary<string, SeenStatus> _statuses = ImmutableDictionary<string, SeenStatus>.Empty;

    public HubLastSeenView(Reconciler reconciler, IEnumerable<string> keys)
        : base(reconciler) => SetKeys(keys);

    /// <summary>A key is absent until its status has arrived, and while the user may not watch it.</summary>
    public IReadOnlyDictionary<string, SeenStatus> Statuses => Loop.Read(() => _statuses);

    private protected override IEnumerable<ViewPart> Parts => _keys.Select(key => Reconciler.LastSeen.StateOf(key).AsPart());

    /// <inheritdoc cref="HubKeysView.SetKeys"/>
    public void SetKeys(IEnumerable<string> keys) => ChangeQuery(NameLimits.CheckKeys(keys), Watch);

    private protected override bool ReadData()
    {
        var before = _statuses;
        _statuses = _statuses.RemoveRange(_statuses.Keys.Where(key => !_keys.Contains(key)));
        foreach (var key in _keys)
            _statuses = Reconciler.LastSeen.StateOf(key).Status is { } status ? _statuses.SetItem(key, status) : _statuses.Remove(key);
        return _statuses != before;
    }

    private protected override void Unsubscribe() => Watch(KeysSubscription.NoKeys);

    private void Watch(ImmutableSortedSet<string> keys)
    {
        Reconciler.LastSeen.Change(this, added: keys.Except(_keys), removed: _keys.Except(keys));
        _keys = keys;
    }
}
