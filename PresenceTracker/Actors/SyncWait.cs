namespace PresenceTracker.Actors;

/// <summary>
/// The time in which a starting node expects the state of a peer, and so may not list a lease that exists. A node that is alone or only
/// waits for peers expects none, because that can last indefinitely. One actor at a time writes this, and any thread can read it.
/// </summary>
/// <param name="synced">Ends the wait for good. It fails if the node terminates first.</param>
internal sealed class SyncWait(Task synced)
{
    private TaskCompletionSource? _abandoned;
    private volatile Task _ended = Task.CompletedTask;

    /// <summary>The end of the current wait; a completed task if there is none.</summary>
    public Task Ended => synced.IsCompleted ? synced : _ended;

    /// <summary>Begins a wait, unless one is in progress.</summary>
    public void Begin()
    {
        if (_abandoned is not null)
            return;

        _abandoned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ended = Task.WhenAny(synced, _abandoned.Task);
    }

    /// <summary>Ends the current wait, if any, because no peer can provide the state.</summary>
    public void Abandon()
    {
        _abandoned?.SetResult();
        _abandoned = null;
    }
}
