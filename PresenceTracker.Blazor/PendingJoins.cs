namespace PresenceTracker.Blazor;

/// <summary>A page's tasks that may end in a join, so that its sends and listens can wait until it is a member. Thread-safe.</summary>
internal sealed class PendingJoins
{
    private readonly List<(string Topic, Task Work)> _pending = [];

    public void Add(string topic, Task work)
    {
        lock (_pending)
        {
            _pending.RemoveAll(join => join.Work.IsCompleted);
            if (!work.IsCompleted)
                _pending.Add((topic, work));
        }
    }

    /// <summary>Completes when the work that is in progress has ended. Never fails.</summary>
    /// <param name="topic">Null for all topics.</param>
    public async Task WaitAsync(string? topic)
    {
        await WhenAll(topic).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Wait twice: the task of a PresenceView ends by rendering a PresenceList, which adds the task that joins.
        await WhenAll(topic).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task WhenAll(string? topic)
    {
        lock (_pending)
            return Task.WhenAll(_pending.Where(join => topic is null || join.Topic == topic).Select(join => join.Work));
    }
}
