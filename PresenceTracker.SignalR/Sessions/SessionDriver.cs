using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Runs <see cref="SessionCore"/>, the state machine of one client. Any thread can apply an input, under a lock. One thread at a time then
/// starts the requested I/O (effects), in order and outside the lock, and the results return as inputs. <c>Work</c> effects are different:
/// they run application code, which can block, so they go to the thread pool. Only the work for the client call that the current thread
/// serves (<c>ownCall</c>) runs inline. A slot is one subscription, and an attempt is one try to change it: authorize, prepare, and write
/// the presence. A slot's feeds stream diffs and messages to the client without passing through this class. Thread-safe.
/// </summary>
internal sealed class SessionDriver(ClientSession session, TimeProvider time)
{
    private readonly Lock _gate = new();

    // Work that no client call started, such as a repeated access check, runs in the connection's context, not that of its trigger.
    private ExecutionContext? _context = ExecutionContext.Capture();

    // Cancels the work in progress when the client's access changes (a new epoch). Only the thread that executes effects uses it.
    private CancellationTokenSource? _epoch;
    private bool _isExecuting;

    /// <summary>Without the lock, read only single values. <see cref="Read"/> takes the lock.</summary>
    public SessionCore Core { get; } = new(session.Registry, session.Client is IPresenceClient ? new(session.Id) : null);

    public Grant? GrantOf(SlotId id) => Read(core => core.Slots.GetValueOrDefault(id)?.Grant);

    /// <summary>Call it when the session continues on another connection.</summary>
    public void CaptureContext() => _context = ExecutionContext.Capture();

    public T Read<T>(Func<SessionCore, T> read)
    {
        lock (_gate)
            return read(Core);
    }

    /// <summary>For the tracker's threads: applies the input now, and executes its effects on the thread pool.</summary>
    public void Post(Action<SessionCore> input)
    {
        if (Handle(input, slot: null))
            ThreadPool.UnsafeQueueUserWorkItem(static driver => driver.ExecuteAll(ownCall: null), this, preferLocal: false);
    }

    public void Apply(Action<SessionCore> input, Slot? slot = null, SessionCall? ownCall = null)
    {
        if (Handle(input, slot))
            ExecuteAll(ownCall);
    }

    /// <returns>Whether the caller must execute the effects.</returns>
    private bool Handle(Action<SessionCore> input, Slot? slot)
    {
        lock (_gate)
        {
            Core.Handle(input, time.GetElapsedTime(0), slot);
            return !_isExecuting && (_isExecuting = Core.Effects.Count > 0);
        }
    }

    private SessionEffect? NextEffect()
    {
        lock (_gate)
        {
            // Most connections are idle, so drop the token source when no effect is queued and no work that it could cancel is running.
            _isExecuting = Core.Effects.TryDequeue(out var effect);
            if (!_isExecuting && _epoch is not null && !Core.HiddenKeys.IsLoading && Core.Slots.Values.All(slot => slot.Attempt is null))
                _epoch = null;
            return effect;
        }
    }

    private void ExecuteAll(SessionCall? ownCall)
    {
        // The inline work runs after all other effects, so that an authorizer that blocks this thread cannot delay a revocation of access.
        (SessionEffect.Work Work, CancellationToken Token)? own = null;
        while (NextEffect() is { } effect)
        {
            try
            {
                if (effect is not SessionEffect.Work work)
                    Execute(effect);
                else if (own is null && ownCall is not null && ReferenceEquals(work.Call, ownCall))
                    own = (work, (_epoch ??= new()).Token);
                else
                    RunOnThreadPool(work, (_epoch ??= new()).Token);
            }
            catch (Exception failure)
            {
                session.OnSendFailed(failure);
            }
        }

        if (own is { } inline)
            Observe(RunAsync(inline.Work, inline.Token));
    }

    private void Execute(SessionEffect effect)
    {
        switch (effect)
        {
            case SessionEffect.Write(var attempt):
                var writing = session.Registry.Connections.WriteAsync(session, attempt);
                Observe(ReportAsync(writing, attempt, attempt.Slot.OnWritten, ownCall: null));
                break;
            case SessionEffect.Reply(var to, var result, var error):
                ((PendingReply)to).Complete(result, error);
                break;
            case SessionEffect.StartFeed(var feed):
                feed.Start();
                break;
            case SessionEffect.Cleanup cleanup:
                Observe(CleanUpAsync(cleanup));
                break;
            case SessionEffect.ReleaseAdmission(var admission):
                admission.Dispose(); // Releases the locks from PrepareAsync, which kept competing joins waiting.
                break;
            case SessionEffect.SetHiddenKeys(var keys):
                session.HiddenKeys.Set(keys);
                break;
            case SessionEffect.StartTimer(var slot, var delay):
                Observe(FireAsync(slot, delay));
                break;
            case SessionEffect.StartLeaveGrace(var owner):
                session.Tracker.ConnectionTimedOut(owner.ConnectionId, session.Client.Silence);
                break;
            case SessionEffect.CancelWork:
                Observe(Interlocked.Exchange(ref _epoch, null)?.CancelAsync() ?? Task.CompletedTask);
                break;
            case SessionEffect.Register(var name):
                session.Registry.AddUser(name, session);
                break;
            case SessionEffect.Unregister(var names):
                session.OnDisconnected(names);
                break;
            case SessionEffect.Close(var reason):
                Observe(session.CloseClientAsync(reason));
                break;
        }
    }

    private void RunOnThreadPool(SessionEffect.Work work, CancellationToken token)
    {
        // Run in the execution context of the client call that caused the work. For a rate-limited meta update, that is an earlier call.
        var origin = work.Call is DeferredUpdateCall deferred ? deferred.Origin : work.Call?.ReplyTo;
        ThreadPool.UnsafeQueueUserWorkItem(Run, (origin as PendingReply)?.Context ?? _context, preferLocal: false);

        void Run(ExecutionContext? context)
        {
            if (context is not null)
                ExecutionContext.Restore(context);
            Observe(RunAsync(work, token));
        }
    }

    private async Task RunAsync(SessionEffect.Work work, CancellationToken epoch)
    {
        // Work without a client's call runs in the connection's context, whose request may still be open.
        const string Span = "presence.authorize";
        using var trace = work.Call?.ReplyTo is null ? CallbackTraces.Start(Span) : CallbackTraces.StartUnlessInCall(Span);

        // A broken connection cancels the client's calls (those with a ReplyTo), but not repeated access checks, whose failure would end
        // the subscription. waits.On only counts a step as waiting, so that a socket can go on to the client's next frame.
        var (authorizer, waits, call) = (session.Authorizer, session.Waits, work.Call);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(epoch, call?.ReplyTo is null ? default : session.Client.Aborted);
        if (work is SessionEffect.Authorize(var attempt))
            await ReportAsync(waits.On(authorizer.AskAsync(attempt, end.Token)), attempt, attempt.Slot.OnAnswered, call)
                .ConfigureAwait(false);
        else if (work is SessionEffect.Prepare prepare)
            await ReportAsync(PrepareAsync(prepare, end.Token), prepare.Attempt, prepare.Attempt.Slot.OnPrepared, call)
                .ConfigureAwait(false);
        else if (await CatchAsync(waits.On(authorizer.GetHiddenKeysAsync(epoch))).ConfigureAwait(false) is var (keys, error))
            Apply(core => core.OnHiddenKeysLoaded(((SessionEffect.LoadHiddenKeys)work).Epoch, keys, error), slot: null, call);
    }

    private async Task ReportAsync<T>(ValueTask<T> step, Attempt attempt, Action<Attempt, T> onResult, SessionCall? ownCall)
    {
        var (result, error) = await CatchAsync(step).ConfigureAwait(continueOnCapturedContext: ownCall is not null);
        Apply(error is null ? _ => onResult(attempt, result) : _ => attempt.Slot.OnFailed(attempt, error), attempt.Slot, ownCall);
    }

    private static async ValueTask<(T Result, Exception? Error)> CatchAsync<T>(ValueTask<T> step)
    {
        try
        {
            return (await step.ConfigureAwait(false), null);
        }
        catch (Exception error)
        {
            return (default!, error);
        }
    }

    // Opens the feeds, runs a one-off read, and checks the presence limits (admission), each only if the attempt needs it.
    // Feeds open before the presence is tracked: a client that cannot subscribe is never listed, and its first state contains itself.
    private async ValueTask<Preparation> PrepareAsync(SessionEffect.Prepare prepare, CancellationToken token)
    {
        var attempt = prepare.Attempt;
        ITopicFollower? list = null;
        ITopicFollower? messages = null;
        IDisposable? seat = null;
        try
        {
            list = prepare.List is null ? null : await prepare.List.Open(attempt, token).ConfigureAwait(false);
            messages = prepare.Messages is null ? null : await prepare.Messages.Open(attempt, token).ConfigureAwait(false);
            var result = attempt.Call is RequestCall { Read: { } read } ? await read(token).ConfigureAwait(false) : attempt.Answer.Result;
            if (attempt is { NeedsAdmission: true, Change.Next.Room: { } room })
                seat = await room.AdmitAsync(session, attempt, list, token).ConfigureAwait(false);
            var admitting = attempt.NeedsAdmission ? session.Registry.Connections.AdmitAsync(session, attempt, token) : default;
            return new(list, messages, await session.Waits.On(admitting).ConfigureAwait(false), result) { Seat = seat };
        }
        catch
        {
            seat?.Dispose();
            await Task.WhenAll((list ?? NoFeed.Instance).EndAsync(), (messages ?? NoFeed.Instance).EndAsync()).ConfigureAwait(false);
            throw;
        }
    }

    private async Task CleanUpAsync(SessionEffect.Cleanup cleanup)
    {
        // The report can render a Blazor page, which must see its own user and culture, not those of a moderator.
        if (cleanup is SessionEffect.ReportEnded && _context is { } context)
            ExecutionContext.Restore(context);

        Exception? error = null;
        try
        {
            var cleaning = cleanup switch
            {
                SessionEffect.StopFeed stop => stop.Feed.EndAsync(),
                SessionEffect.Untrack(_, var spec) => session.Registry.Connections.UntrackAsync(session, spec),
                SessionEffect.ReportUpdateRejected(var slot, var reason) => session.ReportUpdateRejectedAsync(slot.Id.Name, reason),
                _ => session.ReportEndedAsync((SessionEffect.ReportEnded)cleanup),
            };
            await cleaning.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            error = failure;
            if (failure is not PresenceException)
                session.OnSendFailed(failure);
        }

        Apply(_ => cleanup.Slot.Content.OnCleanedUp(error), cleanup.Slot);
    }

    private async Task FireAsync(Slot slot, TimeSpan delay)
    {
        await Task.Delay(delay, time).ConfigureAwait(false);
        Apply(_ => slot.OnTimer(), slot);
    }

    private void Observe(Task task) => session.Registry.Background.Observe(nameof(ClientSession), task);
}
