using System.Collections.Immutable;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>A client's subscription that is in effect: what it asked for, and what the application's authorizer allowed.</summary>
/// <param name="Epoch">A session counter, as of the answer. A new token, ban or reauthorization raises it, outdating the answer.</param>
/// <param name="Ref">The version id of the client's presence; null if it has none.</param>
/// <param name="List">The feed (open stream) that sends presences to the client, if any. <c>Messages</c> is the one for messages.</param>
internal sealed record Grant(
    SubscriptionSpec Spec,
    AuthorizerAnswer Answer,
    int Epoch,
    string? Ref,
    ITopicFollower? List,
    ITopicFollower? Messages
)
{
    /// <summary>The topics that the client receives through a feed of several topics.</summary>
    public IEnumerable<string> SentTopics() => List is null ? [] : Spec.List!.Topics.Where(topic => !Answer.Omitted.ContainsKey(topic));

    /// <summary>The topics that such a feed omits because of a ban. The session polls them, to add them when the ban ends.</summary>
    public IEnumerable<string> BannedTopics() =>
        Spec.List is { CanOmitTopics: true } ? Answer.Omitted.Where(topic => topic.Value.IsTrackerBan).Select(topic => topic.Key) : [];
}

/// <summary>What the authorizer has allowed for one subscription or request. A key identifies a user.</summary>
internal sealed record AuthorizerAnswer
{
    public static AuthorizerAnswer Empty { get; } = new();

    /// <summary>The client's meta, with the trusted fields that the authorizer has added.</summary>
    public Meta Meta { get; init; } = Meta.Empty;

    public bool IsInvisible { get; init; } // Whether the client's presence is hidden from other clients.

    public bool JoinGrantsRead { get; init; } // Whether the join was allowed in full, so that reading needs no check of its own.

    /// <summary>Why the client may not read the topic, although it may have its presence there.</summary>
    public Refusal? ReadRefusal { get; init; }

    /// <summary>The requested keys or topics that the client may not see.</summary>
    public ImmutableDictionary<string, Refusal> Omitted { get; init; } = ImmutableDictionary<string, Refusal>.Empty;

    /// <summary>The keys that are omitted until the rate-limited authorizer decides on them, in the order it will be asked.</summary>
    public string[] Undecided { get; init; } = [];

    /// <summary>The other omitted keys, from the oldest answer to the latest.</summary>
    public string[] Rejected { get; init; } = [];

    /// <summary>The user who joined. The presence remains theirs even if a later token identifies no user.</summary>
    public PresenceCaller? JoinedBy { get; init; }

    /// <summary>For a one-off request rather than a subscription, the value that its authorization callback returned.</summary>
    public object? Result { get; init; }

    public bool OmitsSame(AuthorizerAnswer other) =>
        Omitted == other.Omitted || (Omitted.Count == other.Omitted.Count && Omitted.Keys.All(other.Omitted.ContainsKey));
}
