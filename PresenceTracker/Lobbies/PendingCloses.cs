namespace PresenceTracker.Lobbies;

/// <summary>
/// The rooms whose members a close has removed on this node, and whose state it has yet to discard. An unresponsive node delays the
/// discard by 1 s. A caller that opened the room again in that time would lose its new state. Thread-safe.
/// </summary>
internal sealed class PendingCloses(TimeProvider clock)
{
    // The closing node can fail before the discard, and the tombstones of overlapping closes can arrive as one.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    // The closes of each room, oldest first. Readers take no lock.
    private ImmutableDictionary<string, ImmutableList<TaskCompletionSource>> _closes = [];

    public void Add(string room)
    {
        var close = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Update(room, closes => closes.Add(close));
        _ = ExpireAsync();

        async Task ExpireAsync()
        {
            await close.Task.WaitAsync(WaitMax, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Complete(room, close);
        }
    }

    /// <summary>Completes the room's oldest close, if it has one.</summary>
    public void OnStateDiscarded(string room)
    {
        if (_closes.TryGetValue(room, out var closes))
            Complete(room, closes[0]);
    }

    /// <summary>Waits for the closes that are pending now.</summary>
    public Task WaitAsync(string room, CancellationToken token) =>
        _closes.TryGetValue(room, out var closes) ? closes[^1].Task.WaitAsync(token) : Task.CompletedTask;

    private void Complete(string room, TaskCompletionSource close)
    {
        Update(room, closes => closes.Remove(close));
        close.TrySetResult();
    }

    private void Update(string room, Func<ImmutableList<TaskCompletionSource>, ImmutableList<TaskCompletionSource>> change) =>
        ImmutableInterlocked.Update(ref _closes, all =>
            change(all.GetValueOrDefault(room, [])) is { IsEmpty: false } closes ? all.SetItem(room, closes) : all.Remove(room)
        );
}
