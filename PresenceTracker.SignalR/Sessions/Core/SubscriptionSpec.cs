using PresenceTracker.Owners;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Describes one subscription that a client has or asks for. A call replaces it with a changed copy. It can have a presence (<c>Owner</c>)
/// and feeds to the client (<c>List</c> of presences, <c>Messages</c>; a different object restarts the feed). There are four kinds:
/// - Only feeds: reading needs the feed's own check, or else the right to list. With a <c>Key</c> (Blazor), it is checked like a join.
/// - <c>Key</c> and <c>Owner</c>: the client has joined, which usually lets it read too. Supabase channels always need the right to list.
/// - The same with <c>IsServerTracked</c>: server code added the presence. The client cannot change it, and needs its own right to read.
/// - <c>Key</c> and <c>IsServerTracked</c>, but no <c>Owner</c>: only a feed for a hub's callbacks, authorized like a server join.
/// </summary>
/// <param name="Topic">Null if the subscription is not about a single topic.</param>
internal sealed record SubscriptionSpec(string? Topic)
{
    public string? Key { get; init; }

    public Owner.ConnectionOwner? Owner { get; init; }

    /// <summary>The client's meta, without the fields that the authorizer adds.</summary>
    public Meta Meta { get; init; } = Meta.Empty;

    public FeedSource? List { get; init; }

    public FeedSource? Messages { get; init; }

    /// <summary>What the client chose to receive when it joined or watched the topic; null if it has done neither.</summary>
    public FeedKind? JoinedWith { get; init; }

    public bool IsServerTracked { get; init; }

    /// <summary>Whether the client joined by itself. If the server also tracks it, the client's right to join can let it read.</summary>
    public bool HasClientJoined { get; init; }

    /// <summary>Whether the application's code chose the topic that the client has joined or reads, so no rule has to name it.</summary>
    public bool IsNamedByServer { get; init; }

    /// <summary>Whether the client has asked for messages since its join. Only the first time can be exempt from the rate limit.</summary>
    public bool HasListened { get; init; }

    /// <summary>Whether other code has untracked the presence. A resumed connection must not restore it.</summary>
    public bool IsUntracked { get; init; }

    /// <summary>Notifies the client that it has lost access; null to send the endpoint's usual notice about the topic.</summary>
    public Func<Refusal, Task>? ReportEnded { get; init; }

    /// <summary>Set if the application's hub has entered a room for the client, which knows nothing of this subscription.</summary>
    public IRoomRules? Room { get; init; }

    /// <summary>In a room, when the hub was called with <see cref="Meta"/>. See <see cref="RoomPlace.MetaSetAt"/>.</summary>
    public long MetaSetAt { get; init; }

    /// <summary>Whether the connection only watches the room. Its presence is then invisible, whatever the authorizer says.</summary>
    public bool IsUnlisted { get; init; }

    /// <summary>
    /// The key that the authorizer sees. Access rules expect a room's guest under its connection ID, even if its key is not.
    /// </summary>
    public string? AccessKey => IsGuest ? Owner?.ConnectionId : Key;

    /// <summary>Whether an anonymous connection has entered a room.</summary>
    public bool IsGuest { get; init; }

    public bool Reads => List is not null || Messages is not null;

    /// <summary>What the authorizer must allow for the subscription to continue. Asked again whenever access may have changed.</summary>
    public Checks Rights =>
        (Owner is null ? Checks.None : Checks.Visibility)
        | this switch
        {
            { Key: null } => Checks.List,
            { IsServerTracked: true } when Owner is null || !Reads => Checks.ServerJoin,
            { IsServerTracked: true } => Checks.ServerJoin | (HasClientJoined ? Checks.Join | Checks.Read : Checks.List),
            { Messages.NeedsListAccess: true } => Checks.Join | Checks.List,
            _ => Checks.Join | (Reads ? Checks.Read : Checks.None),
        };

    public bool HasSamePresence(SubscriptionSpec? other) => Key == other?.Key && Owner == other?.Owner;

    public SubscriptionSpec WithoutPresence() => this with { Key = null, Owner = null, HasClientJoined = false };

    public SubscriptionSpec WithoutFeeds() =>
        this with
        {
            List = null,
            Messages = null,
            JoinedWith = FeedKind.None,
            HasClientJoined = false,
        };
}

/// <summary>What to ask the application's authorizer: may the client join, list the topic or use this meta, and is it invisible?</summary>
[Flags]
internal enum Checks
{
    None = 0,

    /// <summary>The connection's call rate limit.</summary>
    Rate = 1,
    Join = 2,

    /// <summary>A join with <see cref="PresenceCaller.IsServerTracking"/>.</summary>
    ServerJoin = 4,
    List = 8,

    /// <summary>Like <see cref="List"/>, unless the answer to <see cref="Join"/> includes reading.</summary>
    Read = 16,
    Meta = 32,
    Visibility = 64,

    /// <summary>The check that a <see cref="RequestCall"/> brings with it.</summary>
    Request = 128,
}
