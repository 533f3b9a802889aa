using PresenceTracker.Diagnostics;

namespace PresenceTracker.Views;

/// <summary>Where a <see cref="ViewEngine"/> gets the states of topics, and how often it delivers changes.</summary>
internal sealed record ViewSource
{
    /// <summary>Returns the current state of a topic, which can be ahead of <see cref="FollowAsync"/>.</summary>
    public required Func<string, TopicView> List { get; init; }

    /// <summary>Reports a topic's state and its later states to the group, until the result is disposed.</summary>
    public required Func<string, ViewGroup, Task<IAsyncDisposable>> FollowAsync { get; init; }

    /// <summary>Returns why a topic can no longer change, or null if it can.</summary>
    public required Func<string, Exception?> FailureOf { get; init; }

    /// <summary>Completes when the node has synchronized with the cluster.</summary>
    public required Task Ready { get; init; }

    public required IndexCache<SortIndex> SortIndexes { get; init; }

    public required IndexCache<WordIndex> WordIndexes { get; init; }

    public required BackgroundTasks Background { get; init; }

    public required TimeProvider Time { get; init; }

    public TimeSpan CountInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Returns how long to collect a topic's changes after a delivery with this <see cref="ViewDeliveries.Cost"/>.</summary>
    public Func<int, TimeSpan> PauseAfter { get; init; } = _ => TimeSpan.Zero;

    /// <summary>Looks up extra fields for some keys of a topic, within a deadline.</summary>
    public Func<string, IEnumerable<string>, ValueTask<IReadOnlyDictionary<string, Meta>>>? EnrichAsync { get; init; }

    /// <summary>Receives a topic each time that its group counts are cut off at <see cref="PageCounter.GroupsMax"/>.</summary>
    public Action<string>? OnTooManyGroups { get; init; }

    /// <summary>Calls the action after <see cref="CountInterval"/>, once or repeatedly, outside the caller's execution context.</summary>
    public ITimer StartCountTimer(Action tick, bool repeats)
    {
        // A timer truncates its period to milliseconds, and does not repeat if that gives zero.
        var period = TimeSpan.FromMilliseconds(Math.Ceiling(CountInterval.TotalMilliseconds));
        using (ExecutionContext.SuppressFlow())
            return Time.CreateTimer(_ => tick(), state: null, period, repeats ? period : Timeout.InfiniteTimeSpan);
    }
}
