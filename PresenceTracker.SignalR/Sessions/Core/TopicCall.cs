using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// A request about one topic, from a SignalR hub connection or a channel (a Phoenix or Supabase socket's subscription). <c>Plan</c> changes
/// nothing: it returns the next spec (null for none), the <see cref="Checks"/> to pass first (rate limit, authorizer) and the tracker
/// write. The slot is the connection's state for the topic, and <c>slot.Grant.Spec</c> is what it has there now: a presence (<c>Key</c>,
/// <c>Owner</c>, <c>Meta</c>), a feed (stream to the client) of users (<c>List</c>, of the kind <c>JoinedWith</c>, null until a join or a
/// watch), and a feed of <c>Messages</c>. If the application added the presence (<c>IsServerTracked</c>), the client cannot change it, and
/// needs its own right to read. <c>HasClientJoined</c> means that the client itself was authorized to join, and <c>IsUntracked</c> that
/// other code has since ended the presence.
/// </summary>
internal abstract record TopicCall : SessionCall
{
    public CallOrigin Origin { get; init; }

    public static PresenceRefusedException NotJoined(string topic) =>
        new($"This connection has not joined {topic}.", PresenceErrorCode.NotJoined);

    public static PresenceRefusedException NotPresent() =>
        new("This connection is not present in the topic: it joined without a key, or has left.", PresenceErrorCode.NotJoined);

    protected static PresenceRefusedException TrackedByServer(Slot slot) =>
        new($"The server tracks this connection in {slot.Id.Name}, so the client cannot change its presence there.");

    protected static SubscriptionSpec JoinedSpec(Slot slot) =>
        slot.Grant?.Spec is { JoinedWith: not null } spec ? spec : throw NotJoined(slot.Id.Name);

    // Joins and listens each get TopicsMax topics: measure returns 1 for a topic of the kind that is counted.
    protected static void CheckTopicCount(Slot slot, Func<SubscriptionSpec?, long> measure)
    {
        var max = slot.Core.Rules.Options.TopicsMax;
        if (slot.Core.Slots.Count > max)
            SessionLimits.CheckCount("topics of a connection", SumOfOthers(slot, measure) + 1, max, nameof(PresenceHubOptions.TopicsMax));
    }

    protected bool IsReadOnly(SubscriptionSpec spec) => (spec.IsServerTracked || spec.Room is not null) && Origin == CallOrigin.Client;
}

internal enum CallOrigin
{
    /// <summary>The client, through a built-in endpoint.</summary>
    Client,

    /// <summary>The application's hub, on behalf of the client.</summary>
    Application,

    /// <summary>The application, to track the connection without the client's knowledge.</summary>
    ServerTracking,
}

/// <summary>A join, or a watch (no key). Replaces what the connection has in the topic. A presence under the same key continues.</summary>
/// <param name="Key">The key to be present under; null for no presence.</param>
/// <param name="Feed">What the client receives from the topic; null keeps its current feed.</param>
internal sealed record JoinCall(string Topic, string? Key, Meta Meta, FeedKind? Feed) : TopicCall
{
    public FeedSource? List { get; init; }

    /// <summary>For a socket, the channel's one feed for presences and messages. It is stored as the spec's <c>Messages</c>.</summary>
    public FeedSource? Channel { get; init; }

    public bool KeepsPresence { get; init; } // Changes only the feeds. Set when a hub client asks for counts.

    public override Change Plan(Slot slot)
    {
        var (topic, key, meta, feed) = this;
        var before = slot.Grant?.Spec ?? new SubscriptionSpec(topic);
        if (before.Room is not null)
            throw new PresenceRefusedException(
                $"This connection has entered {topic} as a room. Leave it first.",
                PresenceErrorCode.AlreadyJoined
            );

        CheckKey(before);
        CheckTopicCount(slot, static spec => spec?.JoinedWith is null ? 0 : 1);

        // Where the server tracks the presence, a client's join only opens the feeds. It cannot set a meta or revive an ended presence.
        if (IsReadOnly(before) && key is not null && (before.IsUntracked || !meta.StructurallyEquals(Meta.Empty)))
            throw TrackedByServer(slot);

        // A client that has chosen counts keeps them when it joins.
        if (key is not null && feed == FeedKind.Members && before.JoinedWith == FeedKind.Count)
            feed = FeedKind.Count;
        var next = before with
        {
            JoinedWith = feed ?? before.JoinedWith ?? FeedKind.None,
            List = feed is null ? before.List : List,
            Messages = Channel ?? before.Messages,
            IsNamedByServer = Origin == CallOrigin.ServerTracking ? before.IsNamedByServer : Origin == CallOrigin.Application,
        };
        if (KeepsPresence || IsReadOnly(before))
            return new(next, Checks.Rate | Checks.List);

        var isServerTracked = key is not null && (Origin == CallOrigin.ServerTracking || before.IsServerTracked);
        next = next with
        {
            Key = key,
            Owner = key is null ? null : slot.Core.Owner,
            Meta = meta,
            IsServerTracked = isServerTracked,
            HasClientJoined = isServerTracked ? before.HasClientJoined : key is not null,
            HasListened = false,
            IsUntracked = false,
        };

        // An authorizer may allow the key only so that the server can track it (ServerJoin), which must not let the client read.
        var rights =
            Origin == CallOrigin.ServerTracking ? Checks.ServerJoin | Checks.Visibility
            : isServerTracked ? Checks.Join | Checks.List | Checks.Visibility
            : next.Rights; // The checks that follow from the spec's key and feeds.
        return key is null ? new(next, Checks.Rate | rights) : new(next, Checks.Rate | rights | Checks.Meta, PresenceWrite.Track);
    }

    // A channel that joins again replaces its key. A hub connection has to leave first.
    private void CheckKey(SubscriptionSpec before)
    {
        if (Channel is not null || Key is null || before.Key is null || before.Key == Key)
            return;

        // The client may not be meant to know a key that the server chose.
        var current = before.IsServerTracked ? "another key" : before.Key;
        throw new PresenceRefusedException(
            $"This connection has joined {Topic} as {current}. Leave the topic before you join as {Key}.",
            PresenceErrorCode.AlreadyJoined
        );
    }
}

/// <summary>Supabase's <c>track</c>: the first one in a channel is a join, and later ones are updates.</summary>
/// <param name="List">The feed to add if the channel has none.</param>
internal sealed record TrackCall(string Key, Meta Meta, FeedSource? List) : TopicCall
{
    public override Change Plan(Slot slot)
    {
        var spec = JoinedSpec(slot) with { Meta = Meta };
        if (slot.Core.Rules.IsListed(spec)) // The tracker already has this presence.
            return new(spec, Checks.Meta, PresenceWrite.Update);

        var next = spec with { Key = Key, Owner = slot.Core.Owner, HasClientJoined = true, List = spec.List ?? List };
        return new(next, Checks.Rate | Checks.Join | Checks.Meta | Checks.Visibility, PresenceWrite.Track);
    }
}

/// <summary>Ends the presence of a channel, which keeps watching the topic.</summary>
internal sealed record UntrackCall : TopicCall
{
    public override Change Plan(Slot slot) => new(JoinedSpec(slot).WithoutPresence());
}

internal sealed record UpdateCall(Meta Meta) : TopicCall
{
    public override Change Plan(Slot slot) =>
        JoinedSpec(slot) is var spec && IsReadOnly(spec) ? throw TrackedByServer(slot)
        : spec.Key is null ? throw NotPresent()
        : new(spec with { Meta = Meta }, Checks.Meta, PresenceWrite.Update);
}

/// <summary>Ends the presence and the feeds. If the client may not end a server-tracked presence, only the feeds end.</summary>
internal sealed record LeaveCall : TopicCall
{
    public override Change Plan(Slot slot) =>
        JoinedSpec(slot) is var spec && !IsReadOnly(spec) ? new(Next: null)
        : spec is { Reads: true, Room: null } ? new(spec.WithoutFeeds())
        : throw TrackedByServer(slot);
}

/// <summary>Subscribes to the topic's messages, whether the connection has joined the topic or not.</summary>
internal sealed record ListenCall(FeedSource Messages) : TopicCall
{
    public override Change Plan(Slot slot)
    {
        var spec = slot.Grant?.Spec ?? new SubscriptionSpec(slot.Id.Name);
        if (spec.Messages is not null)
            return new(spec);

        CheckTopicCount(slot, static other => other?.Messages is null ? 0 : 1);
        var hasJoined = spec.HasClientJoined && slot.Core.Rules.IsListed(spec); // IsListed: the tracker still has the presence.

        // Reuse the authorizer's answer to the join if it allows reading, unless the server tracks the presence: it then says nothing about
        // the client's rights. If no check is needed, the first listen after a join does not count against the rate limit.
        var rights =
            hasJoined && spec.IsServerTracked ? Checks.Join | Checks.Read
            : hasJoined && slot.Grant!.Answer.JoinGrantsRead ? Checks.None
            : Checks.List;
        var isFree = rights == Checks.None && !spec.HasListened;

        // If the application has joined the topic for the client, that includes its messages. Showing it the list does not.
        var isNamedByServer = Origin == CallOrigin.Application || (hasJoined && spec is { IsNamedByServer: true, IsServerTracked: false });
        var next = spec with { Messages = Messages, HasListened = true, IsNamedByServer = isNamedByServer };
        return new(next, isFree ? rights : rights | Checks.Rate);
    }
}

internal sealed record UnlistenCall : TopicCall
{
    public override Change Plan(Slot slot) => new(slot.Grant?.Spec is { JoinedWith: not null } spec ? spec with { Messages = null } : null);
}
