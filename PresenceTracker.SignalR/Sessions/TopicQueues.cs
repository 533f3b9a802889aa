namespace PresenceTracker.SignalR.Sessions;

/// <summary>Runs an endpoint's asynchronous steps in order within each topic, and independently across topics. Thread-safe.</summary>
internal sealed class TopicQueues
{
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);

    public bool IsBusy(string topic)
    {
        lock (_last)
            return _last.ContainsKey(topic);
    }

    /// <summary>Completes after the steps that are queued now. Never fails.</summary>
    public Task WhenAll()
    {
        lock (_last)
            return Task.WhenAll(_last.Values);
    }

    public async Task RunAsync(string topic, Func<Task> step)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_last)
            (previous, _last[topic]) = (_last.GetValueOrDefault(topic, Task.CompletedTask), done.Task);
        try
        {
            await previous.ConfigureAwait(false);
            await step().ConfigureAwait(false);
        }
        finally
        {
            lock (_last)
                ((ICollection<KeyValuePair<string, Task>>)_last).Remove(new(topic, done.Task));
            done.SetResult();
        }
    }
}
