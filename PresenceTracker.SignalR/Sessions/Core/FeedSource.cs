using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Describes a feed, which sends a subscription's presences or messages to the client: how to authorize it and how to open it. Only
/// <see cref="SessionDriver"/> runs these functions. They run again if the client's access changes in the meantime.
/// </summary>
/// <param name="open">Returns a feed that sends nothing until it is started. Null if the endpoint delivers the presences itself.</param>
internal sealed class FeedSource(Func<Attempt, CancellationToken, Task<ITopicFollower>>? open = null)
{
    public Func<Attempt, CancellationToken, Task<ITopicFollower>> Open =>
        open ?? ((_, _) => Task.FromResult<ITopicFollower>(NoFeed.Instance));

    /// <summary>Replaces the check for the right to list. Returns what the feed must omit, or throws to reject the feed.</summary>
    public Func<Attempt, CancellationToken, Task<AuthorizerAnswer>>? Authorize { get; init; }

    public ViewQuery? Query { get; init; }

    /// <summary>The topics of a feed that covers several.</summary>
    public IEnumerable<string> Topics { get; init; } = [];

    /// <summary>Whether a join does not replace the right to list. A Supabase channel reads the topic before it tracks.</summary>
    public bool NeedsListAccess { get; init; }

    /// <summary>A channel cannot join without a feed. If this key may only publish, the join succeeds, and the feed is silent.</summary>
    public string? PublishOnlyKey { get; init; }

    public bool CanOmitTopics => Query?.Kind == ViewKind.Counts;
}
