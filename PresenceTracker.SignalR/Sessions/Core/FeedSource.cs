using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Describes a feed (a stream of presences or messages to one client): how to authorize it and how to open it. Only
/// <see cref="SessionDriver"/> runs these functions, for an <see cref="Attempt"/> to subscribe. They run again if access changes.
/// </summary>
/// <param name="open">Returns a feed that sends nothing until it is started. Null if the endpoint delivers the presences itself.</param>
internal sealed class FeedSource(Func<Attempt, CancellationToken, Task<ITopicFollower>>? open = null)
{
    public Func<Attempt, CancellationToken, Task<ITopicFollower>> Open =>
        open ?? ((_, _) => Task.FromResult<ITopicFollower>(NoFeed.Instance));

    /// <summary>Replaces the usual check that the client may list the topic. Returns what the feed must omit, or throws.</summary>
    public Func<Attempt, CancellationToken, Task<AuthorizerAnswer>>? Authorize { get; init; }

    /// <summary>What the client asked for, if the feed is a view. The limits on a connection's views are checked against it.</summary>
    public ViewQuery? Query { get; init; }

    /// <summary>The topics of a view or event stream that covers several. The session enforces bans in each of them.</summary>
    public IEnumerable<string> Topics { get; init; } = [];

    /// <summary>Whether the client needs the right to list even if it may join. Set for Supabase, which reads before it tracks.</summary>
    public bool NeedsListAccess { get; init; }

    /// <summary>A socket channel's key. A channel needs a feed, so if the key may only publish, it joins with a silent one.</summary>
    public string? PublishOnlyKey { get; init; }

    /// <summary>Whether a ban in one of the <see cref="Topics"/> only removes that topic from the feed, instead of ending it.</summary>
    public bool CanOmitTopics => Query?.Kind == ViewKind.Counts;
}
