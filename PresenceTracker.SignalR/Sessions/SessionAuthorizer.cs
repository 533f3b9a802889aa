namespace PresenceTracker.SignalR.Sessions;

/// <summary>Asks the <see cref="AccessPolicy"/> what a client may join, read and publish. A null refusal means yes. Stateless.</summary>
/// <remarks>
/// An attempt is one try to change a subscription. Its spec describes the wanted presence (none without an <c>Owner</c>) and the feeds to
/// read. An attempt without a call rechecks an existing subscription, as after a new token. A <c>RequestCall</c> is a single read or send.
/// There are two rights: to join and to list (read). <c>Checks.Join</c> asks for the client's own join, and <c>ServerJoin</c> for a
/// presence that the application adds (server-tracked). A join is allowed in full, refused, or "refused" as <c>PublishOnly</c>, which still
/// allows the presence. <c>Checks.List</c> always asks for the right to list; <c>Read</c> does so unless the join was allowed in full.
/// </remarks>
internal sealed class SessionAuthorizer(ClientSession session)
{
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    // Shorter than the time after which our clients give up a connection that does not reply.
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Runs the attempt's <see cref="Checks"/> in order: rate limit, rights to join and read, meta, and visibility.</summary>
    /// <exception cref="PresenceException">The attempt is rejected.</exception>
    public async ValueTask<AuthorizerAnswer> AskAsync(Attempt attempt, CancellationToken token)
    {
        session.SignInEnd?.Throw();
        var (spec, checks, _) = attempt.Change;
        var (answer, reply) = (attempt.Answer, attempt.Call?.ReplyTo as PendingReply);
        var mayActFirst = attempt.Call is not RequestCall; // Subscriptions need not wait for bans that come from peers.
        (await Bans.WaitUntilLoadedAsync(session.Tracker, mayActFirst, token).ConfigureAwait(false))?.Throw();
        if (attempt.Call is RequestCall request)
            return new AuthorizerAnswer { Result = await request.Authorize(attempt.Before, token).ConfigureAwait(false) };

        if (checks.HasFlag(Checks.Rate) && !reply!.IsCounted)
        {
            session.Limits.TakeCall();
            reply.IsCounted = true; // A further attempt for the same call does not count against the rate limit.
        }

        // No client call would report an exception from a recheck or from a Blazor page's join, so those are logged and time-limited.
        var isUnattended = reply is null || session.Kind == ClientKind.Blazor;
        if ((checks & (Checks.Join | Checks.ServerJoin | Checks.List)) != 0)
            answer = await (isUnattended ? FailClosedAsync(CheckAsync, LogFailure, token) : CheckAsync(token)).ConfigureAwait(false);
        if ((checks & (Checks.Meta | Checks.Visibility)) == 0 || answer.JoinRefusal is not null)
            return answer;

        // The presence stays that of the user who joined, even if a later token identifies no user.
        var (current, previous) = (session.Client.Caller, attempt.Before?.Spec.Key == spec!.Key ? attempt.Answer : AuthorizerAnswer.Empty);
        var joinedBy = current.UserId is null && previous.JoinedBy?.UserId is not null ? previous.JoinedBy : current;
        var caller = spec.IsServerTracked ? joinedBy with { IsServerTracking = true } : joinedBy;
        if (checks.HasFlag(Checks.Meta))
            answer = answer with { Meta = await CheckMetaAsync(caller, attempt, token).ConfigureAwait(false) };
        if (!checks.HasFlag(Checks.Visibility))
            return answer;

        // An invisible presence stays so after a sign-out (no user now, but one earlier), which removes the claims that hid it.
        var staysInvisible = previous.IsInvisible && current.UserId is null && session.Requester.UserIds.Length > 0;
        var isInvisible = await IsInvisibleAsync(caller, spec.Topic!, spec.AccessKey!, token).ConfigureAwait(false) || staysInvisible;
        return answer with { IsInvisible = isInvisible || spec.IsUnlisted, JoinedBy = joinedBy };

        ValueTask<AuthorizerAnswer> CheckAsync(CancellationToken end) => CheckRightsAsync(attempt, end);
        void LogFailure(Exception failure) => session.Registry.LogCheckFailed(failure, LogText.Escape(spec!.Topic ?? ""));
    }

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
        FailClosedAsync(
            end => session.Policy.IsInvisibleAsync(caller, topic, key, end),
            failure => session.Registry.LogIsInvisibleFailed(failure, LogText.Escape(topic)),
            token
        );

    public ValueTask<HiddenKeys> GetHiddenKeysAsync(CancellationToken token) =>
        FailClosedAsync(end => session.Policy.GetHiddenKeysAsync(session.Client.Caller, end), session.Registry.LogHiddenKeysFailed, token);

    /// <summary>Runs a check that may call the authorizer many times, as for each topic of a query, with a longer timeout.</summary>
    public async Task<T> SearchAsync<T>(Func<CancellationToken, Task<T>> check, CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(SearchTimeout, session.Registry.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        try
        {
            return await check(end.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw Refusal.CheckFailed.ToException();
        }
    }

    // With both kinds of join, ServerJoin decides on the presence, and Join only on whether reading needs the right to list.
    private async ValueTask<AuthorizerAnswer> CheckRightsAsync(Attempt attempt, CancellationToken token)
    {
        var (spec, checks, answer) = (attempt.Change.Next!, attempt.Change.Checks, attempt.Answer);
        var (policy, requester, topic) = (session.Policy, session.Requester.WithTopicFromServer(spec.IsNamedByServer), spec.Topic!);
        if (spec.List is { Authorize: not null } source)
            return await SearchAsync(end => source.Authorize(attempt, end), token).ConfigureAwait(false);

        var join = checks.HasFlag(Checks.ServerJoin)
            ? await policy.CheckJoinAsync(requester.ForServerTracking(), topic, spec.Key!, token).ConfigureAwait(false)
            : null;
        join?.ThrowUnless(GrantScope.PublishOnly);
        // This spec has no presence: it only reads, for a hub's callbacks such as OnUserOnline. So PublishOnly is not enough for it.
        if (spec is { IsServerTracked: true, Owner: null } && join is not null)
            checks |= Checks.List;
        if (checks.HasFlag(Checks.Join))
        {
            join = await policy.CheckJoinAsync(requester.ForRoomGuest(spec.IsGuest), topic, spec.AccessKey!, token).ConfigureAwait(false);
            if (MayStayWithoutPresence(attempt, join))
                answer = answer with { JoinRefusal = join };
            else if (!checks.HasFlag(Checks.ServerJoin))
                join?.ThrowUnless(GrantScope.PublishOnly);
        }

        if ((checks & (Checks.Join | Checks.ServerJoin)) != 0)
            answer = answer with { JoinGrantsRead = join is null };
        if ((checks & (Checks.List | Checks.Read)) == 0)
            return answer;

        var needsListCheck = checks.HasFlag(Checks.List) || join is not null;
        var read = needsListCheck ? await policy.CheckListAsync(requester, topic, token).ConfigureAwait(false) : null;
        if (read is not null && !await MayStayWithoutReadingAsync(attempt, join, token).ConfigureAwait(false))
            (join ?? read).Throw();

        // A recheck found that a publish-only Phoenix or Supabase channel may now read. It was set up to receive nothing, so must rejoin.
        if (attempt.Call is null && read is null && answer.ReadRefusal is not null && spec.Messages?.PublishOnlyKey is not null)
            throw new PresenceRefusedException("You may now read this topic. Join it again.", PresenceErrorCode.Unavailable);
        return answer with { ReadRefusal = read };
    }

    // A Supabase channel subscribes first and tracks later, so losing the right to join ends only its presence. Any other refusal, such as
    // for an expired token, ends the channel, so that the client rejoins and tracks again.
    private static bool MayStayWithoutPresence(Attempt attempt, Refusal? join) =>
        attempt is { IsRecheck: true, Change.Next.Messages.NeedsListAccess: true }
        && join is { Code: PresenceErrorCode.Forbidden, Scope: not GrantScope.PublishOnly };

    // Reading was refused. A recheck keeps a server-tracked presence anyway, and fails for any other subscription that could read so far.
    // Otherwise only a Phoenix or Supabase socket channel can go on without reading, and only if its key is granted PublishOnly.
    private async ValueTask<bool> MayStayWithoutReadingAsync(Attempt attempt, Refusal? join, CancellationToken token)
    {
        var spec = attempt.Change.Next!;
        if (attempt.Call is null && (spec.IsServerTracked || attempt.Answer.ReadRefusal is null))
            return spec is { IsServerTracked: true, Owner: not null };

        return spec.Messages?.PublishOnlyKey is { } key
            && (join ?? await session.Policy.CheckJoinAsync(session.Requester, spec.Topic!, key, token).ConfigureAwait(false))?.Scope
                == GrantScope.PublishOnly;
    }

    private async ValueTask<Meta> CheckMetaAsync(PresenceCaller caller, Attempt attempt, CancellationToken token)
    {
        // The metas of a Blazor page come from the application's code, so they are trusted.
        var spec = attempt.Change.Next!;
        if (session.Kind == ClientKind.Blazor)
            return AddProfile(caller, spec);

        try
        {
            var meta = await session.Policy.CheckMetaAsync(caller, spec.Topic!, spec.AccessKey!, spec.Meta, token).ConfigureAwait(false);
            session.Tracker.Settings.CheckMeta(meta);
            spec.Room?.CheckMeta(meta);
            return meta;
        }
        catch (Exception failure) when (failure is not PresenceException && attempt.Call?.ReplyTo is null && !token.IsCancellationRequested)
        {
            if (attempt.Call is null)
                session.Registry.LogStampFailed(failure, LogText.Escape(spec.Topic!));
            else
                session.Registry.LogUpdateFailed(failure, LogText.Escape(spec.Topic!));
            throw;
        }
    }

    private Meta AddProfile(PresenceCaller caller, SubscriptionSpec spec)
    {
        try
        {
            return session.Policy.AddProfile(caller, spec.Meta);
        }
        catch (Exception failure) when (failure is not PresenceException)
        {
            // The application's own exception would end the page's circuit.
            session.Registry.LogProfileFailed(failure, LogText.Escape(spec.Topic!));
            throw Refusal.CheckFailed.ToException();
        }
    }

    /// <summary>If the authorizer throws or takes too long, logs that, and throws an error that clients retry.</summary>
    private async ValueTask<T> FailClosedAsync<T>(Func<CancellationToken, ValueTask<T>> ask, Action<Exception> log, CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(CheckTimeout, session.Registry.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        try
        {
            return await ask(end.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not PresenceException && !token.IsCancellationRequested)
        {
            log(failure);
            throw Refusal.CheckFailed.ToException();
        }
    }
}
