namespace PresenceTracker.SignalR.Feeds;

/// <summary>Collects a subscription's diffs for the next batch of a <see cref="TopicFeed"/>. Not thread-safe.</summary>
/// <param name="countMax">The limit of a batch. Further diffs stay in the subscription, which merges them if it overflows.</param>
internal sealed class PendingDiffs(IAsyncEnumerator<TopicDiff> reader, int countMax)
{
    private List<TopicDiff> _diffs = [];

    /// <summary>Completes with true when there is a diff that has not been read, and with false when the subscription has ended.</summary>
    public Task<bool> Next { get; private set; } = reader.MoveNextAsync().AsTask();

    /// <summary>Adds the diffs that have arrived to the batch, without waiting.</summary>
    public void ReadAvailable()
    {
        while (Next.IsCompletedSuccessfully && Next.Result && _diffs.Count < countMax)
        {
            _diffs.Add(reader.Current);
            Next = reader.MoveNextAsync().AsTask();
        }
    }

    /// <summary>Returns the batch, with the diffs that have arrived by now, and begins the next one.</summary>
    public List<TopicDiff> TakeBatch()
    {
        ReadAvailable();
        var batch = _diffs;
        _diffs = new(capacity: 1);
        return batch;
    }
}
