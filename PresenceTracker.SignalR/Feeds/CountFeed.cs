namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Sends one connection the member count of a topic instead of the member list: once at the start, then at most once per interval when it
/// has changed. It reads the count that the node maintains, so a change in a large room costs nothing here, and a slow client skips to the
/// current count.
/// </summary>
internal sealed class CountFeed(string topic, Tracker tracker, TimeSpan interval, PresenceSource source) : ITopicFollower
{
    // Not disposed: it has no timer, and the feed can be started after it has ended.
    private readonly CancellationTokenSource _end = new();

    public void Start() => _ = Task.Run(SendCountsAsync);

    public Task EndAsync() => Task.WhenAll(source.EndAsync(), _end.CancelAsync());

    /// <summary>Whether the count can no longer change, because the node has stopped or the topic's shard is permanently down.</summary>
    private async Task<bool> HasFailedAsync()
    {
        if (tracker.IsReady)
            return false;

        try
        {
            await using var probe = await tracker.SubscribeAsync(topic, _end.Token);
            return false;
        }
        catch (ShardUnavailableException unavailable)
        {
            return unavailable.IsForGood;
        }
        catch (TrackerStoppedException)
        {
            return true;
        }
    }

    private async Task SendCountsAsync()
    {
        try
        {
            await tracker.Ready.WaitAsync(_end.Token);
            TopicCount? sent = null;
            using var timer = new PeriodicTimer(interval);
            do
            {
                var count = tracker.Count(topic);
                if (count != sent)
                    await source.SendAsync(FeedMessage.Count(topic, count));
                sent = count;
            } while (await timer.WaitForNextTickAsync(_end.Token) && !await HasFailedAsync());
            source.Abort();
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The subscription has ended.
        }
        catch (PresenceException)
        {
            source.Abort();
        }
        catch (Exception failure)
        {
            source.Outbox.Fail(failure);
        }
    }
}
