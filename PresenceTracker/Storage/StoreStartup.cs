namespace PresenceTracker.Storage;

/// <summary>Lets a starting node wait until its persistent store has first been read, and its last-seen times are in memory.</summary>
internal sealed class StoreStartup(INodeContext node)
{
    private readonly TaskCompletionSource<Exception?> _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Null until the last-seen times have been read.
    private Task? _loadingTimes;

    /// <summary>Completes with null if the store was read at startup; otherwise with the failure.</summary>
    public Task<Exception?> FirstAttempt => _firstAttempt.Task;

    /// <summary>Has no effect if the first attempt has already ended.</summary>
    public void EndFirstAttempt(Exception? failure) => _firstAttempt.TrySetResult(failure);

    /// <summary>The last step of startup: reads the recent last-seen times, and starts to add them to memory.</summary>
    public async Task LoadTimesOnceAsync(LastSeenStorage storage, IStoreOwner owner)
    {
        _loadingTimes ??= owner.LoadAsync(await storage.ReadRecentAsync().ConfigureAwait(false));
        EndFirstAttempt(failure: null);
    }

    /// <summary>Waits for the first attempt. Throws only for an invalid store; the node starts despite any other failure.</summary>
    public async Task WaitForFirstAttemptAsync(CancellationToken cancellationToken)
    {
        if (await FirstAttempt.WaitAsync(cancellationToken).ConfigureAwait(false) is InvalidStoreException invalid)
            throw invalid;
    }

    /// <summary>Waits until the recent last-seen times are in memory, unless the store is unavailable.</summary>
    public async Task WaitForTimesAsync()
    {
        // A node with an invalid store is stopping, and must not become ready before that.
        var isInvalid = await FirstAttempt.ConfigureAwait(false) is InvalidStoreException;
        await (isInvalid ? node.Terminated : _loadingTimes ?? Task.CompletedTask).ConfigureAwait(false);
    }
}

/// <summary>What the background task that reads and writes the store needs from the node during startup.</summary>
internal interface IStoreOwner
{
    string ClusterName { get; }

    Task ActorsStarted { get; }

    /// <summary>Adds the most recent stored rows to the last-seen table.</summary>
    Task LoadAsync(List<StoredLastSeen> rows);

    /// <summary>Stops the node with an error, unless it has become ready.</summary>
    bool TryAbortStartup(string reason);
}
