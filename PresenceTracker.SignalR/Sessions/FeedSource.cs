using System.Collections.Immutable;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The code that the driver runs for a feed. Each function can run more than once.</summary>
/// <param name="open">Returns a feed that sends nothing until it is started.</param>
internal sealed class FeedSource(Func<Attempt, CancellationToken, Task<ITopicFollower>> open) : IFeedSource
{
    /// <summary>For an endpoint that delivers the presences itself, until it is notified of a revocation.</summary>
    public FeedSource()
        : this(static (_, _) => Task.FromResult<ITopicFollower>(NoFeed.Instance)) { }

    public Func<Attempt, CancellationToken, Task<ITopicFollower>> Open => open;

    /// <summary>
    /// Replaces the check for the right to list. Returns <see cref="AuthorizerAnswer.Omitted"/>, or throws to reject the feed.
    /// </summary>
    public Func<Attempt, CancellationToken, Task<ImmutableDictionary<string, Refusal>>>? Authorize { get; init; }

    /// <summary>For a view, its query.</summary>
    public ViewQuery? Query { get; init; }

    public IEnumerable<string> Topics { get; init; } = [];

    public bool CanOmitTopics => Query?.Kind == ViewKind.Counts;
}
