namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// The keys (users) that must appear offline to a client. They are loaded from the application's authorizer before the client's first read,
/// and again in each epoch: after every new token, ban or reauthorization. Each epoch also rechecks the client's access to its topics.
/// </summary>
internal sealed class HiddenKeysState(SessionCore core)
{
    // Null unless the keys were loaded in the current epoch.
    private HiddenKeys? _loaded;
    private TimeSpan? _loadingSince;

    public HiddenKeys Applied { get; private set; } = HiddenKeys.None;

    public bool IsLoading => _loadingSince is not null;

    public bool IsOverdue => core.Now - _loadingSince > SessionCore.OutdatedMax;

    /// <summary>Returns whether the keys of the current epoch are in effect. If not, starts to load them.</summary>
    public bool Require(SessionCall? call)
    {
        if (_loaded is null && !IsLoading)
            Load(call);
        return _loaded is not null;
    }

    public void OnEpochRaised()
    {
        if (_loaded is not null || IsLoading)
            Load(call: null);
    }

    /// <summary>Hides the new keys at once. The previous ones stay hidden until <see cref="Reveal"/>.</summary>
    /// <param name="keys">Null if the load has failed.</param>
    public void OnLoaded(HiddenKeys? keys)
    {
        (_loaded, _loadingSince) = (keys, null);
        if (keys is not null)
            Apply(Applied.IsEmpty ? keys : HiddenKeys.Of([.. Applied, .. keys]));
    }

    /// <summary>Stops hiding the previous keys. Call it after the rechecks, or they would show in a topic that is being revoked.</summary>
    public void Reveal()
    {
        if (_loaded is not null && _loaded != Applied)
            Apply(_loaded);
    }

    private void Load(SessionCall? call)
    {
        (_loaded, _loadingSince) = (null, _loadingSince ?? core.Now);
        core.Emit(new SessionEffect.LoadHiddenKeys(core.Epoch, call));
    }

    private void Apply(HiddenKeys keys) => core.Emit(new SessionEffect.SetHiddenKeys(Applied = keys));
}
