using PresenceTracker;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;

namespace TeamChat;

/// <summary>Decides what each user can do and see. The hub requires authentication, so every caller has a user ID.</summary>
internal sealed class ChatAuthorizer(ChatDatabase database, Tracker tracker) : IPresenceAuthorizer
{
    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        topic == Topics.Team && key == caller.UserId
            ? new(PresenceAccess.PublishOnly)
            : AllowIf(Topics.IsChannel(topic) && key == caller.UserId, "You can only join channels, and only with your own user ID.");

    // In the team topic, a user sees only the keys that MayWatchAsync allows.
    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        topic == Topics.Team
            ? new(PresenceAccess.WatchedKeysOnly)
            : AllowIf(Topics.IsChannel(topic) || topic == Topics.OfUser(caller.UserId!), "This topic is private.");

    // This sample has no friend requests. In your application, count only the friendships that both users have accepted.
    public async ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) =>
        await AllowIf(
            await database.MaySeeStatusesAsync(caller.UserId!, keys),
            "You can only see the status of your friends, and of the members of your channels."
        );

    // Chat messages go through the HTTP API, which stores them.
    public ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => AllowIf(key is not null && name == "typing", "You can only send typing indicators, and only to a topic that you have joined.");

    // Deserializing drops unknown fields and rejects wrong types. The name comes from the token, so a client cannot forge it.
    public ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(tracker.CreateMeta(meta.As<MemberMeta>()! with { Name = caller.User!.FindFirst("name")!.Value, Simulated = false }));

    public async ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        await database.FindUserAsync(key) is { Status: "invisible" };

    public async ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        await database.GetBlockedOrBlockingIdsAsync(caller.UserId!);

    private static ValueTask<PresenceAccess> AllowIf(bool isAllowed, string reason) =>
        new(isAllowed ? PresenceAccess.Allowed : PresenceAccess.Refused(reason));
}
