using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Sends one connection which of its keys are online, and then each change once the previous one has been written.</summary>
internal sealed class KeyFeed(Tracker tracker, IReadOnlyCollection<string> keys, PresenceSource source) : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private KeySubscription? _subscription;
    private Task _sending = Task.CompletedTask;

    /// <summary>Subscribes to the keys, so that all later changes are reported.</summary>
    public async Task SubscribeAsync() => _subscription = await tracker.SubscribeKeysAsync(keys, _end.Token);

    /// <summary>Starts sending to the connection. If there is no subscription yet, sending begins once the node is ready.</summary>
    public void Start() => _sending = Task.Run(SendAsync);

    /// <summary>Stops the feed. Nothing is sent after the task has completed.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(source.EndAsync(), _end.CancelAsync(), _sending);
        await (_subscription?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private async Task SendAsync()
    {
        try
        {
            if (_subscription is null)
            {
                await tracker.Ready.WaitAsync(_end.Token);
                await SubscribeAsync();
            }

            await source.SendAsync(FeedMessage.KeysState(_subscription!.TakeSnapshot()));
            await foreach (var diff in _subscription.Diffs(_end.Token))
            {
                if (_end.IsCancellationRequested)
                    return;

                await source.SendAsync(FeedMessage.KeysDiff(diff));
            }
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The connection watches other keys now, or has ended.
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
