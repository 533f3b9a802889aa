using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Logins;

/// <summary>What a connection states about itself when it logs in. The client chooses these values, so they are not trusted.</summary>
/// <param name="Stamp">The stamp (the timestamp that orders a key's logins) of the client's previous connection; 0 if none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LoginClaim(ClientAttempt Attempt, long Stamp = 0);

/// <summary>
/// Gives each login (connection of a user) on this node a stamp, which orders the user's logins for the session limit. A client with an ID
/// keeps its stamp when it reconnects, and its later connection (attempt) supersedes the earlier one. A login is listed while it has a
/// presence on any node. See "Client IDs" in docs/internals/protocol.md. Not thread-safe.
/// </summary>
/// <param name="onSuperseded">Called once for each superseded login. Send <see cref="LoginInput.Superseded"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LoginIssuer(ulong processId, Action<Login> onSuperseded)
{
    private readonly LoginClock _clock = new();
    private readonly ListedLogins _listed = new();
    private readonly LookupTable<ulong, List<Login>> _byClient = new();

    // For clients with a fixed URL, which can neither number their attempts nor send their stamp back. At most about 4 MB.
    private readonly RecentTable<ulong, long> _recentStamps = new(generationSize: 50_000);

    /// <summary>Whether <see cref="Observe"/> needs the change.</summary>
    public static bool IsRelevant(PresenceEvent change) =>
        LoginsPart.AffectsLogins(change) || change.Presence.Attempt != (change.Previous?.Attempt ?? default);

    /// <param name="sessionsMax">How many sessions the user may have at once; 0 for no limit. Such a login gets no stamp.</param>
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

        // A claimed stamp can only lower ours. Every node's clock follows the stamps that it sees, so a future one would affect others.
        if (EarlierStampOf(claim, listed) is { } earlier)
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

    private long? EarlierStampOf(LoginClaim claim, IReadOnlyList<Presence> listed)
    {
        if (claim.Stamp > 0)
            return claim.Stamp;

        // Nodes of release 0.4 omit client IDs. So a login without one may be this client's own, and would outrank the remembered stamp.
        var mayRecall = claim.Attempt.Number == 0 && !listed.Any(presence => presence is { LoginStamp: not 0, Attempt.Client: 0 });
        return mayRecall ? _recentStamps.Find(claim.Attempt.Client) : null;
    }

    private void SupersedeIfEarlier(Login login, LoginId listed)
    {
        if (login.IsSuperseded || !listed.Supersedes(login.Id))
            return;

        login.IsSuperseded = true;
        onSuperseded(login);
    }
}
