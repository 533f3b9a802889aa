using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Logins;

/// <summary>
/// The logins of this node, by key and by owner (the connection or actor that tracks presences). A login is one session of a key (user).
/// Its presences carry its stamp, a logical time that orders the key's logins across nodes; 0 is none. This class reports changes to the
/// actor that runs <see cref="LoginsPart"/>, which <em>replaces</em> (ends) a login once the key has <c>sessionsMax</c> newer ones. An
/// attempt is one connection of a client that has an ID (<c>Client</c> is 0 otherwise). When that client reconnects, its earlier attempt is
/// <em>superseded</em>, and is closed after the new one has taken over. Thread-safe.
/// </summary>
/// <param name="listsOf">Returns the presences of a key on all nodes, by topic.</param>
internal sealed class LoginRegistry(INodeContext node, Func<string, IEnumerable<KeyPresences>> listsOf) : ILoginSource
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Login, Action> _closeSuperseded = [];
    private readonly Dictionary<string, List<PresenceLogin>> _byKey = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OwnerLogins> _byOwner = new(StringComparer.Ordinal);

    // Keeps the lock out of the track calls of an application that has no logins.
    private volatile bool _isUsed;

    private LoginIssuer Issuer => field ??= new(node.StartedAs.Incarnation.ProcessId, login => Tell(new LoginInput.Superseded(login)));

    private MonotonicTime Now => new(node.Clock.GetElapsedTime(startingTimestamp: 0).Ticks);

    /// <summary>Returns the owner's login of the key, and begins one if there is none.</summary>
    /// <param name="claim">The attempt and the previous stamp that the client reports. They are not trusted.</param>
    /// <param name="closeSuperseded">Closes the connection after a later attempt has taken over. It must not block.</param>
    public PresenceLogin GetOrAdd(string key, Owner owner, int sessionsMax, LoginClaim claim = default, Action? closeSuperseded = null)
    {
        _isUsed = true;
        lock (_gate)
        {
            if (_byOwner.GetValueOrDefault(owner.Id)?.ByKey.GetValueOrDefault(key) is { } existing)
                return existing;

            // The presences of a restarted actor outlive the login that it has disposed, and the session continues.
            var tracked = TrackedBy(owner.Id, key).FirstOrDefault(presence => presence.LoginStamp != 0);
            if (tracked is not null && claim.Stamp == 0)
                claim = claim with { Stamp = tracked.LoginStamp };
            var state =
                tracked is not null && claim.Attempt.Client == 0
                    ? new Login(key, LoginId.Of(tracked), sessionsMax)
                    : Begin(key, sessionsMax, claim, closeSuperseded);
            var login = new PresenceLogin(this, state, (owner as Owner.ActorOwner)?.Ref);
            if (!_byKey.TryGetValue(key, out var logins))
                _byKey[key] = logins = [];
            logins.Add(login);
            AddOwner(login, owner);
            NotifyChanged(key);

            // Last, because a token that is already canceled calls back at once.
            if (owner.Lifetime is { } lifetime)
                login.OwnerEnded = lifetime.Token.UnsafeRegister(_ => login.Dispose(), state: null);
            return login;
        }
    }

    /// <summary>Begins a login that only a later attempt of its client can end. Until then, it causes no work for any actor.</summary>
    /// <inheritdoc cref="GetOrAdd" path="/param[@name='closeSuperseded']"/>
    public PresenceLogin AddUnlimited(string key, LoginClaim claim, Action closeSuperseded)
    {
        lock (_gate)
            return new PresenceLogin(this, Begin(key, sessionsMax: 0, claim, closeSuperseded), actor: null);
    }

    public void CloseSuperseded(Login login)
    {
        lock (_gate)
            _closeSuperseded.GetValueOrDefault(login)?.Invoke();
    }

    /// <summary>
    /// Lets another owner track presences for the login, and drops its owners that have none. A Blazor page has one owner for each topic.
    /// </summary>
    public void AddOwner(PresenceLogin login, Owner owner)
    {
        lock (_gate)
        {
            if (login.OwnerIds.Contains(owner.Id))
                return;

            foreach (var unused in login.OwnerIds.Except(PresencesOf(login.State.Key).Select(presence => presence.Owner)).ToList())
                RemoveOwner(login, unused);
            if (!_byOwner.TryGetValue(owner.Id, out var owned))
                _byOwner[owner.Id] = owned = new OwnerLogins();
            if (owned.ByKey.TryAdd(login.State.Key, login))
                login.OwnerIds.Add(owner.Id);
        }
    }

    public void Remove(PresenceLogin login)
    {
        lock (_gate)
        {
            login.OwnerEnded.Unregister();
            Issuer.End(login.State);
            _closeSuperseded.Remove(login.State);
            if (_byKey.TryGetValue(login.State.Key, out var logins) && logins.Remove(login) && logins.Count == 0)
                _byKey.Remove(login.State.Key);
            foreach (var owner in login.OwnerIds.ToList())
                RemoveOwner(login, owner);
        }
    }

    public void RemoveAllOf(Owner owner)
    {
        lock (_gate)
            _byOwner.GetValueOrDefault(owner.Id)?.ByKey.Values.ToList().ForEach(Remove);
    }

    /// <summary>Records a track call, which proves that the owner is connected.</summary>
    /// <returns>The owner's login of the key; null if it has none.</returns>
    /// <exception cref="LoginReplacedException">The login has been replaced.</exception>
    public LoginId? OnTracking(string key, Owner owner)
    {
        if (!_isUsed)
            return null;

        lock (_gate)
        {
            var login = SetConnected(owner, isConnected: true)?.ByKey.GetValueOrDefault(key)?.State;
            return login is { IsReplaced: true } ? throw new LoginReplacedException() : login?.Id;
        }
    }

    public void OnConnectionLost(string connectionId)
    {
        if (!_isUsed)
            return;

        lock (_gate)
            SetConnected(Owner.Connection(connectionId), isConnected: false);
    }

    /// <summary>Takes the presence changes of all nodes, which is how this node learns of newer logins and later attempts.</summary>
    public void OnPublished(ChangeBatch batch)
    {
        foreach (var diff in batch.Diffs)
            OnPublished(diff);
        foreach (var diff in batch.InvisibleDiffs)
            OnPublished(diff);
    }

    public IReadOnlyList<PresenceLogin> Find(string key)
    {
        lock (_gate)
            return _byKey.TryGetValue(key, out var logins) ? [.. logins] : [];
    }

    /// <summary>Returns the presences of the key that an owner has on this node.</summary>
    public IEnumerable<Presence> TrackedBy(string owner, string key) =>
        listsOf(key)
            .SelectMany(presences => presences.OwnedBy(owner))
            .Where(presence => presence.Node.Incarnation.ProcessId == node.StartedAs.Incarnation.ProcessId);

    public IReadOnlyList<Login> LoginsOf(string key) => [.. Find(key).Select(login => login.State)];

    /// <summary>Omits leases, which have no login, and of which a shared key can have thousands.</summary>
    public IEnumerable<Presence> PresencesOf(string key) =>
        listsOf(key).SelectMany(all => all.OwnedByKind(Owner.ConnectionOwner.Prefix).Concat(all.OwnedByKind(Owner.ActorOwner.Prefix)));

    public bool IsConnected(string owner)
    {
        lock (_gate)
            return _byOwner.GetValueOrDefault(owner)?.IsConnected == true;
    }

    private Login Begin(string key, int sessionsMax, LoginClaim claim, Action? closeSuperseded)
    {
        Presence[] listed = sessionsMax == 0 ? [] : [.. PresencesOf(key)];
        var login = Issuer.Begin(key, sessionsMax, claim, listed, node.Clock.GetUtcNow().UtcTicks, Now);
        if (closeSuperseded is not null)
            _closeSuperseded[login] = closeSuperseded;
        return login;
    }

    private void OnPublished(TopicDiff diff)
    {
        foreach (var change in diff.Events)
        {
            if (!LoginIssuer.IsRelevant(change))
                continue;

            lock (_gate)
            {
                Issuer.Observe(change, Now);
                if (_byKey.ContainsKey(change.Presence.Key))
                    NotifyChanged(change.Presence.Key);
            }
        }
    }

    private OwnerLogins? SetConnected(Owner owner, bool isConnected)
    {
        if (_byOwner.TryGetValue(owner.Id, out var owned) && owned.IsConnected != isConnected)
        {
            owned.IsConnected = isConnected;
            foreach (var key in owned.ByKey.Keys)
                NotifyChanged(key);
        }

        return owned;
    }

    private void RemoveOwner(PresenceLogin login, string owner)
    {
        login.OwnerIds.Remove(owner);
        var logins = _byOwner[owner].ByKey;
        if (logins.Remove(login.State.Key) && logins.Count == 0)
            _byOwner.Remove(owner);
    }

    private void NotifyChanged(string key) => Tell(new LoginInput.KeyChanged(key));

    private void Tell(LoginInput input) => node.TellUnlessTerminated(Part.Logins, input);

    private sealed class OwnerLogins
    {
        public Dictionary<string, PresenceLogin> ByKey { get; } = new(StringComparer.Ordinal);

        public bool IsConnected { get; set; } = true;
    }
}
