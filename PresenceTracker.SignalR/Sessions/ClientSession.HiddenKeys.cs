namespace PresenceTracker.SignalR.Sessions;

// The client's hidden keys: users who must appear offline to it. They are loaded before its first read, and again whenever its
// subscriptions (grants) are reauthorized.
internal sealed partial class ClientSession
{
    // The latest load, whose result is the reason for its failure. Null if the client has not read anything yet.
    private volatile Task<Refusal?>? _hiddenKeysLoad;
    private int _hiddenKeysSequence;

    /// <summary>Usable after <see cref="LoadHiddenKeysAsync"/> has succeeded once.</summary>
    public HiddenKeysSource HiddenKeys { get; } = new();

    public long RetainedBytes => HiddenKeys.Bytes + Volatile.Read(ref _viewBytes);

    /// <summary>Asks the authorizer for a caller's hidden keys. An HTTP request, which has no session, calls this directly.</summary>
    /// <exception cref="PresenceException">The authorizer rejected the caller, failed, timed out or returned too many keys.</exception>
    public static async ValueTask<HiddenKeys> FetchHiddenKeysAsync(SessionRegistry registry, AccessPolicy policy, PresenceCaller caller)
    {
        if (!policy.HasAuthorizer)
            return PresenceTracker.HiddenKeys.None;

        using var timeout = new CancellationTokenSource(CheckTimeout, registry.Time);
        try
        {
            return await policy.GetHiddenKeysAsync(caller, timeout.Token);
        }
        catch (Exception failure) when (failure is not PresenceRefusedException)
        {
            registry.LogHiddenKeysFailed(failure);
            throw CheckFailed.ToException();
        }
    }

    /// <summary>Call it before each read or new subscription. It calls the authorizer only if the keys are not loaded or loading.</summary>
    /// <inheritdoc cref="FetchHiddenKeysAsync" path="/exception"/>
    public async ValueTask<HiddenKeysSource> LoadHiddenKeysAsync()
    {
        var load = _hiddenKeysLoad;
        if (load is null || (load.IsCompleted && await load is not null))
            load = TryLoadHiddenKeysAsync(grantsChecked: Task.CompletedTask);
        (await load)?.Throw();
        return HiddenKeys;
    }

    private async Task ReloadHiddenKeysAsync(Task grantsChecked)
    {
        if (_hiddenKeysLoad is null || CloseReason is not null)
            return;

        // Every subscription depends on the keys, so a failure closes the connection. The client then reconnects.
        if (await TryLoadHiddenKeysAsync(grantsChecked) is { } failure && !_client.TryEndReads(failure))
            Close(failure);
    }

    /// <param name="grantsChecked">
    /// No key is revealed until it completes. Otherwise a client that signs out would see the key in a topic that it is about to lose.
    /// </param>
    /// <returns>Null on success.</returns>
    private async Task<Refusal?> TryLoadHiddenKeysAsync(Task grantsChecked)
    {
        // Published before the authorizer runs, so that a reauthorization during the first load starts another one.
        var load = new TaskCompletionSource<Refusal?>(TaskCreationOptions.RunContinuationsAsynchronously);
        int sequence;
        lock (_gate)
            (_hiddenKeysLoad, sequence) = (load.Task, ++_hiddenKeysSequence);

        HiddenKeys keys;
        try
        {
            keys = await FetchHiddenKeysAsync(_registry, _policy, _client.Caller);
        }
        catch (Exception failure)
        {
            load.SetResult(Refusal.Of(failure) ?? CheckFailed);
            return await load.Task;
        }

        // Hide the new keys at once. Set then reveals those that are no longer hidden.
        HiddenKeys.Add(keys, sequence);
        load.SetResult(null);
        await grantsChecked;
        HiddenKeys.Set(keys, sequence);
        return null;
    }
}
