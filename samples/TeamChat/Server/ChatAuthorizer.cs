using PresenceTracker;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;

namespace TeamChat;

/// <summary>Decides what each user can do and see. The hub requires authentication, so every caller has a user ID.</summary>
internal sealed class ChatAuthorizer(ChatDatabase database, Tracker tracker) : IPresenceAuthorizer
{
    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        AllowIf(Topics.IsPublic(topic) && key == caller.UserId, "You can only join public topics, and only with your own user ID.");

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        AllowIf(Topics.IsPublic(topic) || topic == Topics.OfUser(caller.UserId!), "This topic is private.");

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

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
    ) => new(tracker.CreateMeta(meta.As<MemberMeta>()! with { Name = caller.User!.Identity!.Name!, Simulated = false }));

    public async ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        await database.FindUserAsync(key) is { Status: "invisible" };

    public async ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        await database.GetBlockedOrBlockingIdsAsync(caller.UserId!);

    private static ValueTask<PresenceAccess> AllowIf(bool isAllowed, string reason) =>
        new(isAllowed ? PresenceAccess.Allowed : PresenceAccess.Refused(reason));
}
