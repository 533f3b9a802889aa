using PresenceTracker.Subscriptions;
using PresenceTracker.Views;

namespace PresenceTracker;

// Views: parts of a topic, and the sizes of many topics.
public sealed partial class Tracker
{
    private ViewEngine? _views;

    internal ViewEngine Views => LazyInitializer.EnsureInitialized(ref _views, CreateViewEngine);

    /// <summary>Reads some keys of a topic, one page of a topic, or the sizes of several topics, from this node's memory.</summary>
    /// <remarks>
    /// Completes synchronously, unless the query sorts or groups by a meta field. The first such read sorts the whole topic. Reads that
    /// follow within 30 seconds only apply the changes since then.
    /// </remarks>
    /// <exception cref="LimitExceededException">A topic or key is empty or too long, or a prefix, search or group has no field.</exception>
    public async Task<ViewSnapshot> ReadViewAsync(ViewQuery query, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        query.CheckNames(Settings);
        query = query.Resolve(defaults: default);
        return await Views.ReadAsync(query, HiddenKeys.None, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Subscribes to a view: returns its current content and its later changes. Counts and a page's total are updated once per second.
    /// Waits for <see cref="Ready"/>.
    /// </summary>
    /// <exception cref="LimitExceededException">A topic or key is empty or too long, or a prefix, search or group has no field.</exception>
    /// <exception cref="ShardUnavailableException">The topic's shard crashed during the call, or is permanently down.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task<ViewSubscription> SubscribeViewAsync(ViewQuery query, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        query.CheckNames(Settings);
        query = query.Resolve(defaults: default);
        await Ready.WaitAsync(cancellationToken).ConfigureAwait(false);
        Lifecycle.ThrowIfTerminated();
        var subscription = new ViewSubscription(Views, query, _runtime.ReadDeadline);
        await subscription.BeginAsync(cancellationToken).ConfigureAwait(false);
        return subscription;
    }

    private static async Task ForwardStatesAsync(Subscription subscription, ViewGroup observer)
    {
        try
        {
            observer.OnState(subscription.TakeSnapshot());
            await foreach (var diff in subscription.ReadAllAsync().ConfigureAwait(false))
                observer.OnState(diff.After);
        }
        catch (Exception failure)
        {
            observer.OnFailed(failure);
            throw;
        }
    }

    private ViewEngine CreateViewEngine() =>
        new(
            new ViewSource
            {
                List = List,
                FollowAsync = FollowAsync,
                FailureOf = _runtime.FailureOf,
                Ready = Ready,
                SortIndexes = new(Clock),
                WordIndexes = new(Clock),
                Background = Background,
                Time = SystemClock,
            }
        );

    private async Task<IAsyncDisposable> FollowAsync(string topic, ViewGroup observer)
    {
        var subscription = await SubscribeAsync(topic).ConfigureAwait(false);

        // After a queue overflow, a join and its leave merge into an empty diff. A viewer that started between the two still shows the
        // user, so it needs the new state.
        subscription.IncludesEmptyDiffs = true;
        Background.Observe(nameof(ViewGroup), ForwardStatesAsync(subscription, observer));
        return subscription;
    }
}
