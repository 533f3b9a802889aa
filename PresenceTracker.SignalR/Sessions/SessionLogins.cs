using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Tracks the presences of one connection (session), each under a login: this connection's use of one key (user). A login can lose to
/// another on any node in two ways, and both close the connection. It is <em>superseded</em> when the same client has reconnected, which
/// shows in the client ID and the attempt (the number of the connection) that the client sends. It is <em>replaced</em> when the key has
/// <c>sessionsMax</c> newer logins of other clients. Only a login with such a limit records when it began. Thread-safe.
/// </summary>
internal sealed class SessionLogins(ClientSession session) : IDisposable
{
    public static readonly Refusal Replaced = new(PresenceErrorCode.Replaced, LoginReplacedException.Text);
    private static readonly Refusal Superseded = new(
        PresenceErrorCode.Superseded,
        "A later connection with the same client ID has taken over."
    );

    private readonly Lock _gate = new();
    private readonly List<PresenceLogin> _logins = [];

    // One entry for each track call in progress. Its login is in use although it may have no presence yet.
    private readonly List<Login> _tracking = [];

    // The logins from before the client sent its ID. The next track call of such a key swaps its login for one that has the ID.
    private PresenceLogin[] _unidentified = [];

    public ClientIdentity? Identity { get; private set; }

    private IPresenceClient Client => (IPresenceClient)session.Client;

    /// <returns>False if the connection has this ID already.</returns>
    /// <exception cref="PresenceRefusedException">The connection has another client ID.</exception>
    public bool Identify(ClientIdentity identity)
    {
        lock (_gate)
        {
            if (Identity?.Id == identity.Id)
                return false;
            if (Identity is not null)
                Refusal.Invalid("This connection already has another client ID. Open a new connection to change it.").Throw();

            (Identity, _unidentified) = (identity, [.. _logins]);
            return true;
        }
    }

    /// <summary>What the client reports for this key: which attempt this connection is, and when its login first began.</summary>
    public LoginClaim ClaimFor(string key) => Identity?.ClaimFor(session.Client.Caller.UserId, key) ?? default;

    /// <param name="sessionsMax">Null for no limit. With a limit, the session's previous track call must have completed.</param>
    /// <returns>The ref of the presence.</returns>
    public async Task<string> TrackAsync(TrackRequest request, int? sessionsMax)
    {
        Login login;
        lock (_gate)
            _tracking.Add(login = LogIn(request.Key, request.Owner, sessionsMax));
        try
        {
            // A null ref also means superseded: the tracker can learn of the client's later connection before the login is marked.
            var result = login.IsSuperseded
                ? null
                : (await session.Tracker.TrackOrUpdateAsync(request with { Attempt = login.Id.Attempt }).ConfigureAwait(false)).Ref;
            return result ?? throw Superseded.ToException();
        }
        finally
        {
            lock (_gate)
                _tracking.Remove(login);
        }
    }

    /// <summary>Whether another connection of this client is listed in place of the subscription's presence.</summary>
    public bool IsTakenOver(SubscriptionSpec spec) =>
        spec.Owner is not null
        && ClaimFor(spec.Key!).Attempt is { Client: not 0 } attempt
        && session.Tracker.GetAllByKey(spec.Topic!, spec.Key!).Exists(presence => presence.Attempt.CompetesWith(attempt));

    public void Dispose()
    {
        lock (_gate)
            _logins.ForEach(login => login.Dispose());
    }

    private Login LogIn(string key, Owner owner, int? sessionsMax)
    {
        var registry = session.Tracker.Logins;
        if (Array.Find(_unidentified, login => login.State.Key == key && !login.State.IsReplaced) is { } earlier && _logins.Remove(earlier))
            earlier.Dispose();

        // Once any login is superseded, it is returned for every key, so that all further track calls fail.
        if (_logins.Find(login => login.State.Key == key || login.State.IsSuperseded) is { } existing)
        {
            if (sessionsMax is not null)
                registry.AddOwner(existing, owner);
            return existing.State;
        }

        // A client that keeps changing its key must not accumulate logins.
        foreach (var unused in _logins.FindAll(login => !IsInUse(login.State, owner)))
        {
            unused.Dispose();
            _logins.Remove(unused);
        }

        var claim = ClaimFor(key);
        var added = sessionsMax is { } max
            ? registry.GetOrAdd(key, owner, max, claim, CloseSuperseded)
            : registry.AddUnlimited(key, claim, CloseSuperseded);
        _logins.Add(added);
        if (sessionsMax is null)
            return added.State;

        session.Registry.Background.Observe(nameof(ClientSession), CloseWhenReplacedAsync(added));
        if (Identity?.Attempt is not null)
        {
            // The place encodes when each login began. The client sends it back on a reconnect, so that its logins keep their age.
            Identity = Identity.WithPlaceOf(added.State.Id);
            session.Registry.Background.Observe(nameof(ClientSession), Client.ReportLoginAsync(Identity.Place));
        }

        return added.State;
    }

    private bool IsInUse(Login login, Owner owner)
    {
        // Only a Blazor page has several owners.
        var registry = session.Tracker.Logins;
        var presences = session.Kind == ClientKind.Blazor ? registry.PresencesOf(login.Key) : registry.TrackedBy(owner.Id, login.Key);
        return login.IsReplaced || _tracking.Contains(login) || presences.Any(presence => LoginId.Of(presence) == login.Id);
    }

    // A client that is moving to another node still reads from this connection, and closes it once it has resubscribed there.
    private void CloseSuperseded()
    {
        if (!Client.IsAskedToMove)
            session.Registry.Background.Observe(nameof(ClientSession), Task.Run(() => session.Close(Superseded)));
    }

    private async Task CloseWhenReplacedAsync(PresenceLogin login)
    {
        await login.Replaced.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        session.Close(Replaced);
    }
}
