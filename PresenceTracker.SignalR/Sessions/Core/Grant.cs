using System.Collections.Immutable;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>A client's subscription that is in effect: what it asked for, what the authorizer allowed, and its open feeds.</summary>
/// <param name="Epoch">The session's epoch at the time of the answer. A new token, a ban or a reauthorization raises it.</param>
/// <param name="Ref">The ref of the presence; null if there is none.</param>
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

    /// <summary>The topics that such a feed omits because of a ban.</summary>
    public IEnumerable<string> BannedTopics() =>
        Spec.List is { CanOmitTopics: true } ? Answer.Omitted.Where(topic => topic.Value.IsTrackerBan).Select(topic => topic.Key) : [];
}

/// <summary>What the authorizer has allowed.</summary>
internal sealed record AuthorizerAnswer
{
    public static AuthorizerAnswer Empty { get; } = new();

    /// <summary>The client's meta, with the trusted fields that the authorizer has added.</summary>
    public Meta Meta { get; init; } = Meta.Empty;

    public bool IsInvisible { get; init; }

    public bool JoinGrantsRead { get; init; }

    /// <summary>Why the client may not read the topic, although it may have its presence there.</summary>
    public Refusal? ReadRefusal { get; init; }

    /// <summary>The requested keys or topics that the client may not see.</summary>
    public ImmutableDictionary<string, Refusal> Omitted { get; init; } = ImmutableDictionary<string, Refusal>.Empty;

    /// <summary>The omitted keys that the authorizer has yet to decide on in this epoch, in the order in which it will be asked.</summary>
    public string[] Undecided { get; init; } = [];

    /// <summary>The other omitted keys, from the oldest answer to the latest.</summary>
    public string[] Rejected { get; init; } = [];

    /// <summary>The user who joined. The presence remains theirs even if a later token identifies no user.</summary>
    public PresenceCaller? JoinedBy { get; init; }

    /// <summary>The result of a request's own check.</summary>
    public object? Result { get; init; }

    public bool OmitsSame(AuthorizerAnswer other) =>
        Omitted == other.Omitted || (Omitted.Count == other.Omitted.Count && Omitted.Keys.All(other.Omitted.ContainsKey));
}
