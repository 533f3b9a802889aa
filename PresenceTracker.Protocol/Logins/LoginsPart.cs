using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// The state machine (part) that limits the concurrent sessions of a key (a user). A login is a session on one node. Its presences, which
/// every node sees (lists), carry a timestamp by which all nodes order logins alike. Each node ends only its own logins, so the newest
/// always survives. See "Logins" in docs/internals/protocol.md.
/// </summary>
/// <remarks>
/// <para>A login with <c>SessionsMax</c> newer ones gets a <c>Conflict</c>, which is checked periodically. They may be left over from a
/// lost connection or node, so each check asks their nodes whether they are active: listed and connected. Once enough are confirmed, the
/// login is <em>replaced</em>: its presences are untracked, and then their owner (such as a connection) is notified.</para>
/// <para>A login is <em>superseded</em> if the same client has reconnected. Both then count as one session.</para>
/// </remarks>
internal sealed class LoginsPart(ulong processId, int shardCount, ILoginSource source)
{
    // Also the delay of the first check. It lets the new session join its topics, and lets a reloaded page's old connection close.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    // A conflict that went unnoticed for this long indicates a network partition. The old login then stays for this long again, because
    // other nodes may not list the new one yet.
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(3);

    // Long enough for a crashed shard to restart. If it stays down, the owner is notified although its presence is still listed.
    private static readonly TimeSpan RemovalWaitMax = TimeSpan.FromSeconds(5);

    // A superseded connection stays open while its successor takes over at least one topic in each interval, up to the maximum.
    private static readonly TimeSpan TakeoverInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TakeoverMax = TimeSpan.FromSeconds(10);

    private ulong _lastQuery;

    /// <summary>Whether the change adds or removes a presence of a login. If so, send <see cref="LoginInput.KeyChanged"/>.</summary>
    public static bool AffectsLogins(PresenceEvent change) => change.Presence.LoginStamp != (change.Previous?.LoginStamp ?? 0);

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case LoginInput.KeyChanged(var key):
                Review(key, context);
                break;
            case LoginInput.Superseded superseded:
                CloseAfterTakeover(superseded, context);
                break;
            case LoginInput.CheckDue due:
                Check(due, context);
                break;
            case LoginInput.MessageReceived(var from, { Active: null } query): // A query. The answer is the same message with Active set.
                Review(query.Key, context);
                Send(from, query with { Active = ActiveLoginsOf(query.Key, context.Now) }, context);
                break;
            case LoginInput.MessageReceived(var from, var answer):
                OnAnswer(from.Incarnation.ProcessId, answer, context);
                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    /// <summary>Closes a connection whose client has reconnected, once the new connection has stopped taking over its presences.</summary>
    private void CloseAfterTakeover(LoginInput.Superseded check, IPartContext context)
    {
        var login = check.Login;
        if (login.IsEnded)
            return;

        var count = source.PresencesOf(login.Key).Count(presence => LoginId.Of(presence) == login.Id);
        if (count < check.PresenceCount && check.Waited < TakeoverMax)
            context.Schedule(new LoginInput.Superseded(login, count, check.Waited + TakeoverInterval), TakeoverInterval);
        else
            context.Execute(new LoginEffect.CloseSuperseded(login));
    }

    /// <summary>Opens or clears the conflicts of the key's local logins, and continues the removal of the replaced ones.</summary>
    /// <returns>The presences of the key's logins on all nodes, with the newest login first.</returns>
    private ILookup<LoginId, Presence> Review(string key, IPartContext context)
    {
        var listed = source
            .PresencesOf(key)
            .Where(presence => presence.LoginStamp != 0)
            .OrderByDescending(presence => LoginId.Of(presence).Position)
            .ToLookup(LoginId.Of);
        foreach (var login in source.LoginsOf(key))
        {
            if (login.IsReplaced)
                ReviewReplaced(login, listed, context);
            else
                Review(login, listed, context);
        }

        return listed;
    }

    private void Review(Login login, ILookup<LoginId, Presence> listed, IPartContext context)
    {
        // A login without a connection could not be notified. It is replaced when it resumes.
        var isActive = !login.IsSuperseded && listed[login.Id].Any(presence => source.IsConnected(presence.Owner));
        login.ActiveSince = isActive ? login.ActiveSince ?? context.Now : null;
        if (!isActive || !IsOverLimit(login, listed))
        {
            login.Conflict = null;
            return;
        }

        var conflict = login.Conflict ?? BeginConflict(login, context);
        // If no query was sent yet (number 0), send one at once if the newest login has already joined all topics of this one.
        if (conflict.QueryNumber == 0 && login.SessionsMax == 1 && IsInAllTopicsOf(listed.First(), listed[login.Id]))
            Query(login, conflict, listed, context);
    }

    private void ReviewReplaced(Login login, ILookup<LoginId, Presence> listed, IPartContext context)
    {
        if (!listed.Contains(login.Id))
        {
            // Notify the owner only after its presences have left as Replaced. A notified owner may stop and remove them with another
            // reason, and other nodes would then show the user as offline until the newer login arrives.
            NotifyOwner(login, context);
            login.Conflict = null;
        }
        else if (login.Conflict is null)
        {
            // A track call was in flight when the login was replaced.
            BeginConflict(login, context);
            Untrack(login, listed, context);
        }
    }

    private void Check(LoginInput.CheckDue due, IPartContext context)
    {
        var (login, conflict) = due;
        var listed = Review(login.Key, context);
        if (login.Conflict != conflict || !source.LoginsOf(login.Key).Contains(login))
            return; // The conflict is over, so its timer stops.

        context.Schedule(due, CheckInterval);
        if (login.IsReplaced)
        {
            // The previous request may have been lost in a shard crash.
            Untrack(login, listed, context);
            if (context.Now - conflict.NoticedAt > RemovalWaitMax)
                NotifyOwner(login, context);
        }
        else
        {
            Query(login, conflict, listed, context);
        }
    }

    private void Query(Login login, LoginConflict conflict, ILookup<LoginId, Presence> listed, IPartContext context)
    {
        var newer = NewerThan(login, listed).ToList();

        // Start over if the newer logins have changed. Confirmations arrive at different times, and prove that their logins were active
        // together only if all of them existed when the queries began.
        if (!conflict.Candidates.SequenceEqual(newer))
        {
            (conflict.QueryNumber, conflict.Candidates) = (++_lastQuery, newer);
            conflict.Confirmed.Clear();
        }

        foreach (var node in newer.SelectMany(id => listed[id]).Select(presence => presence.Node).Distinct())
            Send(node, new LoginMessage(login.Key, conflict.QueryNumber, Active: null), context);
    }

    private ImmutableArray<ActiveLogin> ActiveLoginsOf(string key, MonotonicTime now) =>
        [
            .. from login in source.LoginsOf(key)
            where login.ActiveSince is not null && !login.IsReplaced
            select new ActiveLogin(login.Id.Stamp, now - login.ActiveSince!.Value, login.Id.Attempt),
        ];

    private void OnAnswer(ulong sender, LoginMessage answer, IPartContext context)
    {
        var listed = Review(answer.Key, context);
        var login = source.LoginsOf(answer.Key).FirstOrDefault(login => login.Conflict?.QueryNumber == answer.Number);
        if (login is not { IsReplaced: false, ActiveSince: { } activeSince, Conflict: { } conflict })
            return;

        var now = context.Now;
        var active = answer.Active!.Value.Select(other =>
            (Id: new LoginId(other.Stamp, sender, other.Attempt), ActiveSince: now + -other.Age)
        );
        // The answer replaces the sender's earlier one. Only logins that were asked about, and are still listed, count.
        conflict.Confirmed.RemoveAll(other => other.Id.ProcessId == sender);
        conflict.Confirmed.AddRange(active.Where(other => Replaces(other.Id, login) && conflict.Candidates.Contains(other.Id)));
        conflict.Confirmed.RemoveAll(other => !listed.Contains(other.Id));
        if (conflict.Confirmed.DistinctBy(other => other.Id.Session).Count() < login.SessionsMax)
            return;

        var beganAt = conflict.Confirmed.Select(other => other.ActiveSince).Append(activeSince).Max(); // When all were first active.
        if (conflict.NoticedAt - beganAt > CatchUpTime && now - conflict.NoticedAt < CatchUpTime)
            return; // Noticed late, as after a partition. A later check asks again.

        login.IsReplaced = true;
        BeginConflict(login, context); // From here on, the conflict's checks retry the removal.
        Untrack(login, listed, context);
    }

    private void Send(NodeId to, LoginMessage message, IPartContext context)
    {
        if (to.Incarnation.ProcessId == processId)
            context.Tell(Part.Logins, new LoginInput.MessageReceived(to, message));
        else
            context.Execute(new LoginEffect.SendMessage(to, message));
    }

    private void Untrack(Login login, ILookup<LoginId, Presence> listed, IPartContext context)
    {
        // The reason must not reveal a login that is invisible.
        var hasVisibleSuccessor = NewerThan(login, listed).SelectMany(id => listed[id]).Any(presence => !presence.IsInvisible);
        var cause = hasVisibleSuccessor ? RemovalCause.Replaced : RemovalCause.Untracked;
        foreach (var ofShard in listed[login.Id].GroupBy(presence => StableHash.ShardOf(presence.Topic, shardCount)))
        {
            var operations = ofShard.Select(presence => new WriteOperation.Untrack(presence.Id, cause));
            context.Tell(Part.Shard0 + ofShard.Key, new ShardRequest([.. operations]));
        }
    }

    /// <summary>A client is as new as its newest login, so it never replaces itself.</summary>
    private static IEnumerable<LoginId> NewerThan(Login login, ILookup<LoginId, Presence> listed) =>
        listed.Select(other => other.Key).TakeWhile(other => Replaces(other, login));

    // The count comes first, so that a key below a large limit does not compare each login with all others.
    private static bool IsOverLimit(Login login, ILookup<LoginId, Presence> listed) =>
        listed.Count > login.SessionsMax && NewerThan(login, listed).DistinctBy(other => other.Session).Skip(login.SessionsMax - 1).Any();

    private static bool Replaces(LoginId other, Login login) => other.IsNewerThan(login.Id) && other.Session != login.Id.Session;

    private static bool IsInAllTopicsOf(IEnumerable<Presence> newer, IEnumerable<Presence> older) =>
        !older.ExceptBy(newer.Select(presence => presence.Topic), presence => presence.Topic).Any();

    private static LoginConflict BeginConflict(Login login, IPartContext context)
    {
        login.Conflict = new LoginConflict(context.Now);
        context.Schedule(new LoginInput.CheckDue(login, login.Conflict), CheckInterval);
        return login.Conflict;
    }

    private static void NotifyOwner(Login login, IPartContext context)
    {
        if (!login.IsOwnerNotified)
            context.Execute(new LoginEffect.NotifyOwner(login));
        login.IsOwnerNotified = true;
    }
}
