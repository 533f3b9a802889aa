using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Logins;

/// <summary>What a connection states about itself when it logs in. The client chooses these values, so they are not trusted.</summary>
/// <param name="Stamp">The stamp (the timestamp that orders a key's logins) of the client's previous connection; 0 if none.</param>
internal readonly record struct LoginClaim(ClientAttempt Attempt, long Stamp = 0);

/// <summary>
/// Creates this node's logins. A login is one connection of a user (key), and is listed while it has a presence on any node. Two rules end
/// logins: above the user's session limit, those with the lowest stamps are <em>replaced</em>, and a connection is <em>superseded</em> by a
/// later one of the same client to the same hub. This class only issues the stamps and detects superseded logins. Not thread-safe.
/// </summary>
/// <remarks>
/// An <c>Attempt</c> identifies a connection. <c>Client</c> is a hash of its client ID, or 0 if it has none. <c>Number</c> (0 if the client
/// does not count its attempts) and then <c>Arrival</c> (in seconds) order the connections of one client. A client with an ID keeps its
/// stamp when it reconnects, so that it does not become the user's newest session. See "Client IDs" in docs/internals/protocol.md.
/// </remarks>
/// <param name="onSuperseded">Called once for each superseded login. Send <see cref="LoginInput.Superseded"/>.</param>
internal sealed class LoginIssuer(ulong processId, Action<Login> onSuperseded)
{
    private readonly LoginClock _clock = new();
    private readonly ListedLogins _listed = new();
    private readonly LookupTable<ulong, List<Login>> _byClient = new();

    // For clients with a fixed URL, which can neither number their attempts nor send their stamp back. At most about 4 MB.
    private readonly RecentTable<ulong, long> _recentStamps = new(generationSize: 50_000);

    /// <summary>Whether <see cref="Observe"/> needs the change.</summary>
    public static bool IsRelevant(PresenceEvent change) =>
        LoginsPart.AffectsLogins(change) || change.Presence.Attempt != (change.Previous?.Attempt ?? default);

    /// <param name="sessionsMax">How many sessions the user may have at once. With 0, there is no limit, and the stamp is 0.</param>
    /// <param name="listed">The key's presences. Only a login with a limit needs them.</param>
    public Login Begin(string key, int sessionsMax, LoginClaim claim, IReadOnlyList<Presence> listed, long utcTicks, MonotonicTime now)
    {
        var stamp = sessionsMax == 0 ? 0 : _clock.Next(utcTicks, now, listed);
        if (claim.Attempt.Client == 0)
            return new Login(key, new LoginId(stamp, processId), sessionsMax);

        var local = _byClient.GetOrAddRef(claim.Attempt.Client) ??= [];
        claim = claim with { Attempt = claim.Attempt with { Arrival = SecondsOf(utcTicks) } };
        foreach (var other in _listed.Of(claim.Attempt.Client).Concat(listed.Select(LoginId.Of)))
            claim = Continue(claim, other);
        foreach (var other in local.Where(other => !other.IsReplaced))
            claim = Continue(claim, other.Id);

        // Keep the client's earlier stamp, but never exceed the fresh one: every node's clock would jump to a stamp from the future.
        if (EarlierStampOf(claim) is { } earlier)
            stamp = Math.Min(stamp, earlier);

        var login = new Login(key, new LoginId(stamp, processId, claim.Attempt), sessionsMax);
        local.Add(login);
        foreach (var other in _listed.Of(claim.Attempt.Client))
            SupersedeIfEarlier(login, other);
        return login;
    }

    public void End(Login login)
    {
        login.IsEnded = true;
        if (_byClient.TryGet(login.Id.Attempt.Client, out var local) && local.Remove(login) && local.Count == 0)
            _byClient.Remove(login.Id.Attempt.Client);
    }

    /// <summary>Call it for each relevant change of a presence on any node, in order.</summary>
    public void Observe(PresenceEvent change, MonotonicTime now)
    {
        var (presence, id) = (change.Presence, LoginId.Of(change.Presence));
        if (change.Kind != PresenceEventKind.Joined)
            _listed.Remove(LoginId.Of(change.Previous ?? presence));
        if (change.Kind != PresenceEventKind.Left)
            _listed.Add(id);

        _clock.Observe(presence.LoginStamp, now);
        if (presence is { LoginStamp: not 0, Attempt: { Client: not 0, Number: 0 } })
            _recentStamps.Add(presence.Attempt.Client, presence.LoginStamp);
        if (!_byClient.TryGet(presence.Attempt.Client, out var local))
            return;

        foreach (var login in local)
            SupersedeIfEarlier(login, id);
    }

    /// <summary>A connection shares the stamp of its client's other connections, and arrives after them whatever the clocks say.</summary>
    private static LoginClaim Continue(LoginClaim claim, LoginId other)
    {
        if (!claim.Attempt.HasSameClient(other.Attempt))
            return claim;

        var arrival = Math.Max(claim.Attempt.Arrival, unchecked(other.Attempt.Arrival + 1));
        return new LoginClaim(claim.Attempt with { Arrival = arrival }, Math.Max(claim.Stamp, other.Stamp));
    }

    private static uint SecondsOf(long utcTicks) =>
        (uint)Math.Clamp((utcTicks - UtcTicks.UnixEpoch) / TimeSpan.TicksPerSecond, 0, uint.MaxValue);

    private long? EarlierStampOf(LoginClaim claim) =>
        claim.Stamp > 0 ? claim.Stamp
        : claim.Attempt.Number == 0 ? _recentStamps.Find(claim.Attempt.Client)
        : null;

    private void SupersedeIfEarlier(Login login, LoginId listed)
    {
        if (login.IsSuperseded || !listed.Supersedes(login.Id))
            return;

        login.IsSuperseded = true;
        onSuperseded(login);
    }
}
