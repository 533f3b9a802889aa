using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Sends a connection (the source) which of the users (keys) that it watches are online, and then each change in turn.</summary>
internal sealed class KeyFeed(Tracker tracker, IReadOnlyCollection<string> keys, PresenceSource source, HiddenKeysSource hiddenKeys)
    : ITopicFollower
{
    private readonly CancellationTokenSource _end = new();
    private KeySubscription? _subscription;
    private Task _sending = Task.CompletedTask;

    /// <summary>Subscribes to the keys, so that all later changes are reported.</summary>
    public async Task SubscribeAsync() => _subscription = await tracker.SubscribeKeysAsync(keys, _end.Token).ConfigureAwait(false);

    /// <summary>Starts sending to the connection. If there is no subscription yet, sending begins once the node is ready.</summary>
    public void Start() => _sending = Task.Run(SendAsync);

    public async Task EndAsync()
    {
        await Task.WhenAll(source.EndAsync(), _end.CancelAsync(), _sending).ConfigureAwait(false);
        await (_subscription?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
    }

    private static KeyDiff Without(KeyDiff diff, HiddenKeys hidden) => new(hidden.Filter(diff.CameOnline), hidden.Filter(diff.WentOffline));

    private static KeyDiff Between(IReadOnlyList<string> before, IReadOnlyList<string> after) =>
        new([.. after.Except(before)], [.. before.Except(after)]);

    private async Task SendAsync()
    {
        try
        {
            if (_subscription is null)
            {
                await tracker.Ready.WaitAsync(_end.Token).ConfigureAwait(false);
                await SubscribeAsync().ConfigureAwait(false);
            }

            var (online, applied) = (_subscription!.TakeSnapshot(), hiddenKeys.Current);
            await source.SendAsync(FeedMessage.KeysState(applied.Filter(online))).ConfigureAwait(false);
            await foreach (
                var (diff, hidden) in hiddenKeys.MergeWith(_subscription.ReadBatchedAsync(), applied, _end.Token).ConfigureAwait(false)
            )
            {
                if (_end.IsCancellationRequested)
                    return;

                // Hidden keys, such as blocked users, must appear offline to this client. A null diff means that they have changed.
                var visible = diff is null ? Between(applied.Filter(online), hidden.Filter(online)) : Without(diff, hidden);
                var changesLastSeen = diff is null && keys.Except(online).Any(key => applied.Contains(key) != hidden.Contains(key));
                (online, applied) = (diff is null ? online : _subscription.ReaderState, hidden);
                if (visible.CameOnline.Count + visible.WentOffline.Count > 0)
                    await source.SendAsync(FeedMessage.KeysDiff(visible)).ConfigureAwait(false);

                // Hiding an offline key causes no diff, but hides its last-seen time. A full state makes clients read the times again.
                if (changesLastSeen)
                    await source.SendAsync(FeedMessage.KeysState(applied.Filter(online))).ConfigureAwait(false);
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
