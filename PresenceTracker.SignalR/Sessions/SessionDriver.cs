using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Runs a <see cref="SessionCore"/>: applies inputs one at a time, and executes the effects in order outside its lock. Diffs and messages
/// do not pass through it. Thread-safe.
/// </summary>
internal sealed class SessionDriver
{
    private readonly Lock _gate = new();
    private readonly Queue<SessionEffect> _effects = new();
    private readonly ClientSession _session;
    private readonly TimeProvider _time;

    // A recheck sees the ambient state that the connection began with, and never that of the moderator.
    private readonly ExecutionContext? _context = ExecutionContext.Capture();

    // Only the thread that executes effects uses these. A broken connection cancels calls, but not rechecks, whose failure would revoke.
    private CancellationTokenSource? _rechecks;
    private CancellationTokenSource? _calls;
    private int _runningWork;
    private bool _isExecuting;

    public SessionDriver(ClientSession session, TimeProvider time)
    {
        (_session, _time) = (session, time);
        Core = new SessionCore(session.Registry, session.Client is IPresenceClient ? new(session.Id) : null, _effects);
    }

    /// <summary>Without the lock, read only single values.</summary>
    public SessionCore Core { get; }

    public Grant? GrantOf(SlotId id)
    {
        lock (_gate)
            return Core.Slots.GetValueOrDefault(id)?.Grant;
    }

    /// <summary>For the tracker's threads: applies the input now, and executes its effects on the thread pool.</summary>
    public void Post(SessionInput input)
    {
        if (Handle(input))
            ThreadPool.UnsafeQueueUserWorkItem(static driver => driver.ExecuteAll(ownCall: null), this, preferLocal: false);
    }

    /// <param name="ownCall">The call that this thread works for. Only its application code runs on this thread.</param>
    public void Apply(SessionInput input, SessionCall? ownCall = null)
    {
        if (Handle(input))
            ExecuteAll(ownCall);
    }

    /// <returns>Whether the caller must execute the effects.</returns>
    private bool Handle(SessionInput input)
    {
        lock (_gate)
        {
            Core.Handle(input, _time.GetElapsedTime(0));
            return !_isExecuting && (_isExecuting = _effects.Count > 0);
        }
    }

    private SessionEffect? NextEffect()
    {
        CancellationTokenSource? unused = null;
        lock (_gate)
        {
            if (_isExecuting = _effects.TryDequeue(out var effect))
                return effect;

            // Most connections are idle, so they do not keep token sources.
            if (Volatile.Read(ref _runningWork) == 0)
                (unused, _rechecks, _calls) = (_calls, null, null);
        }

        unused?.Dispose();
        return null;
    }

    private void ExecuteAll(SessionCall? ownCall)
    {
        // It runs last, so that an authorizer that blocks its thread does not delay a revocation.
        (SessionEffect.Work Work, CancellationToken Token)? own = null;
        while (NextEffect() is { } effect)
        {
            try
            {
                if (effect is not SessionEffect.Work work)
                    Execute(effect);
                else if (own is null && ownCall is not null && ReferenceEquals(work.Call, ownCall))
                    own = (work, BeginWork(work));
                else
                    RunOnThreadPool(work, BeginWork(work));
            }
            catch (Exception failure)
            {
                _session.OnSendFailed(failure);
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
                Observe(WriteAsync(attempt));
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
                admission.Dispose();
                break;
            case SessionEffect.SetHiddenKeys(var keys):
                _session.HiddenKeys.Set(keys);
                break;
            case SessionEffect.StartTimer(var slot, var delay):
                Observe(FireAsync(slot, delay));
                break;
            case SessionEffect.StartLeaveGrace(var owner):
                _session.Tracker.ConnectionTimedOut(owner.ConnectionId, _session.Client.Silence);
                break;
            case SessionEffect.CancelWork:
                Observe(_rechecks?.CancelAsync() ?? Task.CompletedTask);
                Observe(CancelAndUnlinkAsync(_calls));
                (_rechecks, _calls) = (null, null);
                break;
            case SessionEffect.Register(var name):
                _session.Registry.AddUser(name, _session);
                break;
            case SessionEffect.Unregister(var names):
                _session.OnDisconnected(names);
                break;
            case SessionEffect.Close(var reason):
                Observe(_session.CloseClientAsync(reason));
                break;
        }
    }

    private static async Task CancelAndUnlinkAsync(CancellationTokenSource? linked)
    {
        using (linked)
            await (linked?.CancelAsync() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private CancellationToken BeginWork(SessionEffect.Work work)
    {
        Interlocked.Increment(ref _runningWork);
        return work.Call?.ReplyTo is null || work is SessionEffect.LoadHiddenKeys
            ? (_rechecks ??= new()).Token
            : (_calls ??= CancellationTokenSource.CreateLinkedTokenSource(_session.Client.Aborted)).Token;
    }

    private void RunOnThreadPool(SessionEffect.Work work, CancellationToken token)
    {
        ThreadPool.UnsafeQueueUserWorkItem(Run, (work.Call?.ReplyTo as PendingReply)?.Context ?? _context, preferLocal: false);

        void Run(ExecutionContext? context)
        {
            if (context is not null)
                ExecutionContext.Restore(context);
            Observe(RunAsync(work, token));
        }
    }

    private async Task RunAsync(SessionEffect.Work work, CancellationToken token)
    {
        SessionInput result;
        var (authorizer, waits) = (_session.Authorizer, _session.Waits);
        try
        {
            result = work switch
            {
                SessionEffect.Authorize(var attempt) => new SessionInput.Answered(
                    attempt,
                    await waits.On(authorizer.AskAsync(attempt, token))
                ),
                SessionEffect.Prepare prepare => new SessionInput.Prepared(prepare.Attempt, await PrepareAsync(prepare, token)),
                _ => new SessionInput.HiddenKeysLoaded(work.Epoch, await waits.On(authorizer.GetHiddenKeysAsync(token))),
            };
        }
        catch (Exception failure)
        {
            result = work is SessionEffect.AttemptWork { Attempt: var attempt }
                ? new SessionInput.Failed(attempt, failure)
                : new SessionInput.HiddenKeysFailed(work.Epoch, Refusal.Of(failure) ?? Refusal.CheckFailed);
        }

        Interlocked.Decrement(ref _runningWork);
        Apply(result, work.Call);
    }

    // Feeds open before the presence is tracked: a client that cannot subscribe is never listed, and its first state contains itself.
    private async Task<Preparation> PrepareAsync(SessionEffect.Prepare prepare, CancellationToken token)
    {
        var attempt = prepare.Attempt;
        ITopicFollower? list = null;
        ITopicFollower? messages = null;
        try
        {
            list = prepare.List is FeedSource listSource ? await listSource.Open(attempt, token) : null;
            messages = prepare.Messages is FeedSource messageSource ? await messageSource.Open(attempt, token) : null;
            var result = attempt.Call is SessionRequest request ? await request.Read!(attempt.Answer.Result, token) : null;
            var admitting = attempt.NeedsAdmission ? _session.Registry.Connections.AdmitAsync(_session, attempt, token) : default;
            return new(list, messages, await _session.Waits.On(admitting), result);
        }
        catch
        {
            await Task.WhenAll((list ?? NoFeed.Instance).EndAsync(), (messages ?? NoFeed.Instance).EndAsync());
            throw;
        }
    }

    private async Task WriteAsync(Attempt attempt)
    {
        SessionInput result;
        try
        {
            result = new SessionInput.Written(
                attempt,
                await _session.Registry.Connections.WriteAsync(_session, attempt).ConfigureAwait(false)
            );
        }
        catch (Exception failure)
        {
            result = new SessionInput.Failed(attempt, failure);
        }

        Apply(result);
    }

    private async Task CleanUpAsync(SessionEffect.Cleanup cleanup)
    {
        Exception? error = null;
        try
        {
            var cleaning = cleanup switch
            {
                SessionEffect.StopFeed stop => stop.Feed.EndAsync(),
                SessionEffect.Untrack(_, var spec) => _session.Registry.Connections.UntrackAsync(_session, spec),
                SessionEffect.ReportUpdateRejected(var slot, var reason) => _session.ReportUpdateRejectedAsync(slot.Id.Name, reason),
                _ => _session.ReportEndedAsync((SessionEffect.ReportEnded)cleanup),
            };
            await cleaning.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            error = failure;
            if (failure is not PresenceException)
                _session.OnSendFailed(failure);
        }

        Apply(new SessionInput.CleanedUp(cleanup.Slot, error));
    }

    private async Task FireAsync(Slot slot, TimeSpan delay)
    {
        await Task.Delay(delay, _time).ConfigureAwait(false);
        Apply(new SessionInput.TimerFired(slot));
    }

    private void Observe(Task task) => _session.Registry.Background.Observe(nameof(ClientSession), task);
}
