using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// Reads a subscription in the background, records its events, and checks its diffs with a <see cref="TopicDiffChecker"/>. Thread-safe.
/// </summary>
internal sealed class CheckedSubscription : IAsyncDisposable
{
    private const int EventsKept = 100_000;

    private readonly Lock _lock = new();
    private readonly Tracker _tracker;
    private readonly Subscription _subscription;
    private readonly TopicDiffChecker _checker;
    private readonly List<NodeReply.SeenEvent> _events = [];
    private readonly Task _reading;
    private TaskCompletionSource _diffApplied = NewSignal();
    private string? _subscriptionError;

    private CheckedSubscription(Tracker tracker, Subscription subscription)
    {
        _tracker = tracker;
        _subscription = subscription;
        _checker = new TopicDiffChecker(subscription.Snapshot);
        _reading = ReadAsync();
    }

    public IReadOnlyList<NodeReply.SeenEvent> Events
    {
        get
        {
            lock (_lock)
            {
                return [.. _events];
            }
        }
    }

    public static async Task<CheckedSubscription> SubscribeAsync(Tracker tracker, string topic) =>
        new(tracker, await tracker.SubscribeAsync(topic));

    public async Task<NodeReply.SeenEvent> AwaitEventAsync(string kind, string key)
    {
        while (true)
        {
            Task diffApplied;
            lock (_lock)
            {
                if (_events.Find(seen => seen.Kind == kind && seen.Key == key) is { } found)
                {
                    return found;
                }

                diffApplied = _diffApplied.Task;
            }

            await diffApplied;
        }
    }

    /// <summary>Waits until the list built from the diffs has caught up with the tracker's list, or the timeout expires.</summary>
    /// <returns>The errors found in the diffs, and any remaining difference.</returns>
    public async Task<string[]> ErrorsAsync(TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout);
        while (true)
        {
            Task diffApplied;
            lock (_lock)
            {
                var difference = _checker.DifferenceFrom(_tracker.List(_subscription.Topic));
                if (difference is null || deadline.IsCancellationRequested || _subscriptionError is not null)
                {
                    string?[] atTheEnd = [difference is null ? null : $"at the end: {difference}", _subscriptionError];
                    return [.. _checker.Errors, .. atTheEnd.OfType<string>()];
                }

                diffApplied = _diffApplied.Task;
            }

            await diffApplied.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _subscription.DisposeAsync();
        await _reading;
    }

    private async Task ReadAsync()
    {
        try
        {
            await foreach (var diff in _subscription.Diffs())
            {
                Apply(diff, Stopwatch.GetTimestamp());
            }
        }
        catch (TrackerStoppedException stopped)
        {
            lock (_lock)
            {
                _subscriptionError = $"{_subscription.Topic}: {stopped.Message}";
            }
        }
    }

    private void Apply(TopicDiff diff, long at)
    {
        lock (_lock)
        {
            _checker.Apply(diff);
            foreach (var change in diff.Events)
            {
                if (_events.Count < EventsKept)
                {
                    _events.Add(
                        new NodeReply.SeenEvent(
                            diff.Topic,
                            $"{change.Kind}",
                            change.Presence.Key,
                            change.Presence.Ref,
                            $"{change.Reason}",
                            at
                        )
                    );
                }
            }

            _diffApplied.SetResult();
            _diffApplied = NewSignal();
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
