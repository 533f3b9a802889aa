using PresenceTracker.Diagnostics;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>The dependencies and timing of a <see cref="ViewEngine"/>. The string argument of each delegate is a topic.</summary>
/// <remarks>A view is a live query for some keys of a topic, for a sorted or searched page of it, or for the sizes of topics.</remarks>
internal sealed record ViewSource
{
    /// <summary>Returns the current state of a topic, which can be newer than the last that <see cref="FollowAsync"/> reported.</summary>
    public required Func<string, TopicView> List { get; init; }

    /// <summary>Passes each state of a topic to a <see cref="ViewGroup"/>, which updates similar views, until disposed.</summary>
    public required Func<string, ViewGroup, Task<IAsyncDisposable>> FollowAsync { get; init; }

    /// <summary>Returns why a topic can no longer change, or null if it can.</summary>
    public required Func<string, Exception?> FailureOf { get; init; }

    /// <summary>Completes when the node has synchronized with the cluster.</summary>
    public required Task Ready { get; init; }

    public required IndexCache<SortIndex> SortIndexes { get; init; }

    public required IndexCache<WordIndex> WordIndexes { get; init; }

    public required BackgroundTasks Background { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>How often the sizes of topics and the totals of pages are updated.</summary>
    public TimeSpan CountInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Given the work of the last delivery, in writes to clients, returns how long to collect changes for the next.</summary>
    public Func<int, TimeSpan> PauseAfter { get; init; } = _ => TimeSpan.Zero;

    /// <summary>Looks up extra fields for some keys of a topic, within a deadline.</summary>
    public Func<string, IEnumerable<string>, ValueTask<IReadOnlyDictionary<string, Meta>>>? EnrichAsync { get; init; }

    /// <summary>Called when a topic's group-by field has more values than are counted (<see cref="PageCounter.GroupsMax"/>).</summary>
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
