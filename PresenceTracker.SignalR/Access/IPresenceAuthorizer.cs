using System.Runtime.CompilerServices;
using System.Security.Claims;
using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Decides what clients may do on hubs, sockets and Blazor pages, and in HTTP requests without the API key. If a method throws or takes
/// more than 30 seconds, the request is rejected. To keep the default rules and add your own, derive from
/// <see cref="StandardPresenceAuthorizer"/>.
/// </summary>
/// <remarks>
/// <para>An authorizer cannot admit more callers or keys than the options do. In an application with authentication or an API key,
/// anonymous callers need <c>AllowAnonymous</c>. A key other than the user's ID needs <c>AllowOtherKeys</c>.</para>
/// <para><see cref="MayJoinAsync"/>, <see cref="MayListAsync"/> and <see cref="MayWatchAsync"/> are called again for a client's open
/// subscriptions when it sends a new token and after <see cref="Tracker.ReauthorizeAsync"/>. A subscription that is rejected then, or is
/// not decided within 5 seconds, ends. A call that is in progress at that moment is canceled and repeated. Up to 16 topics of one
/// connection are authorized at the same time.</para>
/// <para>An authorizer that is registered with <c>AddPresenceAuthorizer</c> or <c>AddScoped</c> gets a service scope for each call. Any
/// other is created once, and must be thread-safe.</para>
/// </remarks>
public interface IPresenceAuthorizer
{
    /// <summary>
    /// Decides whether the caller may join the topic under this key. A client that has joined also receives the topic's presences and
    /// messages, unless the answer is <see cref="PresenceAccess.PublishOnly"/>. Called for every join, including a repeated one, but not
    /// for updates.
    /// </summary>
    ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken);

    /// <summary>
    /// Decides whether the caller may publish this meta. Called after <see cref="MayJoinAsync"/> and for every update. Metas come from
    /// clients: reject fields that others rely on, such as a role, or set them in <see cref="StampMetaAsync"/>. Allows all by default.
    /// </summary>
    /// <remarks>If a client keeps updating faster than <c>UpdateInterval</c>, updates that a later one replaces are skipped.</remarks>
    ValueTask<PresenceAccess> MayShowAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

    /// <summary>
    /// Adds trusted fields to a client's meta, for example <c>meta.With(new { role })</c>. Called once for every join and update, after
    /// <see cref="MayShowAsync"/>, on the node that receives it. Other clients see the result. Returns the meta unchanged by default.
    /// Also called with the client's last meta when an open connection presents a new token. A different result is published as an update.
    /// </summary>
    /// <param name="caller">
    /// Also a backend that tracks through the HTTP API. It is anonymous unless the application authenticates it.
    /// </param>
    /// <exception cref="PresenceRefusedException">Throw it to reject the join or update with a reason.</exception>
    ValueTask<Meta> StampMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken cancellationToken) =>
        new(meta);

    /// <summary>
    /// Decides whether the caller may read the topic's presences and messages without joining it. Called for lists, counts, watches and
    /// event streams, and when a client listens to a topic that it has not joined. <c>GET /api/events</c> calls it once for each topic.
    /// Return <see cref="PresenceAccess.WatchedKeysOnly"/> to let the caller see only their friends in the topic.
    /// </summary>
    ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken);

    /// <summary>Decides whether the caller may see if these keys are online, and when they were last seen.</summary>
    /// <remarks>If it rejects a friends list, it is called again with parts of the list, to find the keys that it allows.</remarks>
    ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken cancellationToken);

    /// <summary>Decides whether the caller may send this message. By default, only a caller that is present in the topic may.</summary>
    /// <param name="key">
    /// The key under which the caller is present in the topic, which becomes the message's sender. Null if it is not present: such a
    /// message looks like one from your backend, so it also needs the option <c>AllowOtherKeys</c>.
    /// </param>
    /// <param name="name">The message's name, such as <c>typing</c>.</param>
    ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => new(key is null ? PresenceAccess.NotJoined : PresenceAccess.Allowed);

    /// <summary>
    /// Checks, changes or saves a client's message before it is delivered. Called after <see cref="MaySendAsync"/>, at most once for each
    /// message, on the node that receives it. The connection's next message to the topic waits for it. Returns the message unchanged by
    /// default.
    /// </summary>
    /// <remarks>
    /// The result is delivered even if the sender disconnects meanwhile, but not if the sender loses the right to send. Messages that your
    /// code publishes through <see cref="Tracker"/> do not pass through this method.
    /// </remarks>
    /// <param name="message">Its payload is valid JSON of any shape, so read it with <see cref="TopicMessage.TryAs"/>.</param>
    /// <param name="cancellationToken">Canceled after 30 seconds, when the message is rejected.</param>
    /// <returns>
    /// The message, or the result of its <see cref="TopicMessage.WithPayload"/>, which must be within the size limit. The topic, name and
    /// sender cannot change.
    /// </returns>
    /// <exception cref="PresenceRefusedException">Throw it to reject the message with a reason.</exception>
    ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken cancellationToken) =>
        new(message);

    /// <summary>
    /// Decides whether the caller's presence in the topic is invisible: the user joins, reads and sends, but appears offline to all
    /// clients. Called for every join, for a new token and after <see cref="Tracker.ReauthorizeAsync"/>.
    /// </summary>
    /// <remarks>
    /// False by default, unless the caller's <see cref="ClaimsPresenceAuthorizer">presence claim</see> has <c>invisible</c>.
    /// </remarks>
    ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        new(ClaimsPresenceAuthorizer.FindClaim(caller)?.IsInvisible == true);

    /// <summary>
    /// Returns the keys that appear offline to the caller in every topic, such as the users who have blocked them. Their messages are
    /// still delivered, except for <c>typing</c>. The caller can be anonymous. Empty by default, unless the caller's
    /// <see cref="ClaimsPresenceAuthorizer">presence claim</see> has <c>hide</c>.
    /// </summary>
    /// <remarks>
    /// Called before a connection's first read, for each HTTP read, for a new token and after <see cref="Tracker.ReauthorizeAsync"/>.
    /// If it throws or takes more than 5 seconds, the read is rejected, and the connection's open lists, views and listeners end.
    /// </remarks>
    /// <returns>At most <c>HiddenKeysMax</c> keys, which are compared exactly. The collection is copied.</returns>
    ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        new(ClaimsPresenceAuthorizer.FindClaim(caller)?.HiddenKeys ?? []);
}

/// <summary>The result of an authorization check.</summary>
public sealed class PresenceAccess
{
    private PresenceAccess(Refusal? refusal) => Refusal = refusal;

    /// <summary>The caller is authorized.</summary>
    public static PresenceAccess Allowed { get; } = new(null);

    /// <summary>
    /// An answer of <see cref="IPresenceAuthorizer.MayJoinAsync"/>: the caller may be present in the topic, but reads it only as far as
    /// <see cref="IPresenceAuthorizer.MayListAsync"/> allows. From any other method, it denies access.
    /// </summary>
    public static PresenceAccess PublishOnly { get; } =
        Scoped(GrantScope.PublishOnly, "You may publish your presence in this topic, but not read it. Join it without a list.");

    /// <summary>
    /// An answer of <see cref="IPresenceAuthorizer.MayListAsync"/>: the caller may open only keys views of the topic, and sees only the
    /// keys that <see cref="IPresenceAuthorizer.MayWatchAsync"/> allows. From any other method, it denies access.
    /// </summary>
    public static PresenceAccess WatchedKeysOnly { get; } =
        Scoped(GrantScope.WatchedKeysOnly, "You may read only selected keys of this topic. Use a keys view.");

    /// <summary>Why the caller is not authorized, or only in part; null if it is fully authorized.</summary>
    public string? Reason => Refusal?.Message;

    /// <summary>The error code that the caller receives; null if it is fully authorized.</summary>
    public PresenceErrorCode? Code => Refusal?.Code;

    internal static PresenceAccess NotJoined { get; } = Refused("Join the topic before you send messages to it.");

    internal Refusal? Refusal { get; }

    /// <summary>Whether it grants neither all nor a part.</summary>
    internal bool IsDenied => Refusal is { Scope: GrantScope.None };

    /// <summary>Denies access with the code <see cref="PresenceErrorCode.Forbidden"/>.</summary>
    /// <param name="reason">The message that the caller receives.</param>
    public static PresenceAccess Refused(string reason) => Refused(reason, PresenceErrorCode.Forbidden);

    /// <summary>
    /// Denies access with a specific code, such as <see cref="PresenceErrorCode.Unauthenticated"/> if the caller must authenticate first.
    /// </summary>
    /// <param name="reason">The message that the caller receives.</param>
    /// <param name="code">The code that the caller receives. It also determines the HTTP status.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="code"/> is not a defined value.</exception>
    public static PresenceAccess Refused(string reason, PresenceErrorCode code)
    {
        ArgumentNullException.ThrowIfNull(reason);
        if (!Enum.IsDefined(code))
            throw new ArgumentOutOfRangeException(nameof(code), code, "Unknown error code.");
        return new PresenceAccess(new Refusal(code, reason));
    }

    internal static PresenceAccess Of(Refusal refusal) => new(refusal);

    private static PresenceAccess Scoped(GrantScope scope, string reason) =>
        new(new(PresenceErrorCode.Forbidden, reason) { Scope = scope });
}

/// <summary>The client that an <see cref="IPresenceAuthorizer"/> decides about.</summary>
/// <param name="ConnectionId">The id of the client's connection.</param>
/// <param name="UserId">The id of the authenticated user; null if the client is anonymous or the user has no id.</param>
/// <param name="User">The user's current claims.</param>
public sealed record PresenceCaller(string ConnectionId, string? UserId, ClaimsPrincipal? User)
{
    /// <summary>The caller's user ID; null if it has none. An empty ID counts as none, as it does in SignalR.</summary>
    public string? UserId { get; init; } = string.IsNullOrEmpty(UserId) ? null : UserId;

    /// <summary>
    /// Whether the check is for a presence that your server tracks for this client, with <c>HubPresence.TrackAsync</c> or
    /// <c>AddPresence&lt;THub&gt;</c>. False for a client's own join, which also lets it read the topic.
    /// </summary>
    public bool IsServerTracking { get; init; }

    internal bool IsAnonymous => UserId is null && User?.Identities.Any(identity => identity.IsAuthenticated) != true;

    /// <summary>Not a service of the authorizer, which a derived class would have to pass on, and a decorator would hide.</summary>
    internal DefaultRules Defaults { get; init; } = DefaultRules.OfDirectCall;

    /// <summary>Set while the default rule for joining asks the rule for listing, or the reverse. An override may call back.</summary>
    internal bool IsForOtherRule { get; init; }

    /// <summary>Set by the base methods during one check. See <see cref="TopicRule"/>.</summary>
    internal StrongBox<bool>? HasAskedTopicRule { get; init; }

    /// <summary>Compares the public members.</summary>
    public bool Equals(PresenceCaller? other) =>
        other is not null
        && (ConnectionId, UserId, User, IsServerTracking).Equals((other.ConnectionId, other.UserId, other.User, other.IsServerTracking));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(ConnectionId, UserId, User, IsServerTracking);
}
