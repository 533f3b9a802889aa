using System.Runtime.CompilerServices;
using System.Security.Claims;

namespace PresenceTracker;

/// <summary>Authorizes users by the <c>presence</c> claim of their token. Anonymous callers can do nothing. Thread-safe.</summary>
/// <remarks>
/// <para>The claim is a JSON object: <c>{"join":["room:7","team:3:*"],"list":["lobby"],"friends":["*"],"meta":{"name":"Ann"}}</c>.
/// <c>join</c> allows joining, listing, listening and sending. <c>list</c> allows listing and listening. <c>friends</c> names the keys
/// whose online state the user may read. The fields of <c>meta</c> override those that the client sends.
/// <c>track</c> allows being present without reading. <c>watch</c> allows keys views that show only the user's <c>friends</c>.
/// <c>"invisible":true</c> makes the user appear offline. <c>hide</c> lists the exact keys that appear offline to the user.</para>
/// <para>A pattern matches exactly, or by prefix if it ends in <c>*</c>. <c>{sub}</c> stands for the user id, taken literally. A user can
/// only join under their user id.</para>
/// <para>To add a rule, derive from this class. In an override, call the base method to keep the token's rule.</para>
/// </remarks>
public class ClaimsPresenceAuthorizer : StandardPresenceAuthorizer
{
    /// <summary>The name of the claim that holds a user's presence permissions.</summary>
    public const string ClaimType = "presence";

    private static readonly PresenceAccess Anonymous = PresenceAccess.Refused(
        "This request requires a valid user token.",
        PresenceErrorCode.Unauthenticated
    );

    // Parsed once for each token, because a user can send many messages.
    private static readonly ConditionalWeakTable<Claim, PresenceClaim> Parsed = [];

    private readonly PresenceClaim _default;

    /// <summary>Creates an authorizer.</summary>
    /// <param name="defaultTopics">Patterns of the topics that a user without the claim may join, such as <c>user:{sub}</c>.</param>
    /// <exception cref="FormatException">A pattern is empty, or has a <c>*</c> before its end.</exception>
    public ClaimsPresenceAuthorizer(params IEnumerable<string> defaultTopics) => _default = PresenceClaim.OfTopics(defaultTopics);

    /// <summary>
    /// Returns an error message if the user's <c>presence</c> claim is malformed, so that you can reject the token during authentication.
    /// </summary>
    /// <returns>What is wrong with the claim; null if it is valid or absent.</returns>
    public string? Validate(ClaimsPrincipal user) => ClaimOf(user).Error;

    /// <inheritdoc/>
    public override ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    )
    {
        var granted = Decide(caller, (claim, user) => key != user
                ? Deny($"User {user} cannot join as {key}: the key must be the token's user id.")
            : claim.MayJoin(topic, user) ? PresenceAccess.Allowed
            : claim.MayTrack(topic, user) ? PresenceAccess.PublishOnly
            : Deny($"The token does not allow joining {topic}."));
        return RestrictJoinAsync(granted, caller, topic, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken)
    {
        if (ListsWhatItMayJoin(caller) && caller.UserId is { } id && ClaimOf(caller.User).MayJoin(topic, id))
            return AskJoinRuleAsync(caller, topic, cancellationToken);

        var granted = Decide(caller, (claim, user) => claim.MayList(topic, user) || claim.MayJoin(topic, user) ? PresenceAccess.Allowed
            : claim.MayWatchFriendsIn(topic, user) ? PresenceAccess.WatchedKeysOnly
            : Deny($"The token does not allow reading {topic}."));
        return RestrictAsync(granted, caller, topic, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) =>
        new(
            Decide(caller, (claim, user) =>
                keys.FirstOrDefault(key => !claim.MayWatch(key, user)) is { } denied
                    ? Deny($"The token does not allow watching {denied}.")
                    : PresenceAccess.Allowed
            )
        );

    /// <inheritdoc/>
    public override ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    )
    {
        var granted = Decide(caller, (claim, user) => !claim.MayJoin(topic, user) ? Deny($"The token does not allow sending to {topic}.")
            // A message without a sender would look like one from the backend.
            : key != user ? PresenceAccess.NotJoined
            : PresenceAccess.Allowed);
        return RestrictAsync(granted, caller, topic, cancellationToken);
    }

    /// <inheritdoc/>
    public override ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(ClaimOf(caller.User).Meta is { } fields ? meta.With(fields) : meta);

    /// <inheritdoc/>
    /// <exception cref="PresenceRefusedException">The claim is malformed.</exception>
    public override ValueTask<bool> IsInvisibleAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) => new(ValidClaimOf(caller).IsInvisible);

    /// <inheritdoc/>
    /// <exception cref="PresenceRefusedException">The claim is malformed.</exception>
    public override ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        new(ValidClaimOf(caller).HiddenKeys);

    /// <summary>
    /// The caller's claim, for an authorizer that wraps this one but does not forward the methods for visibility. A claim in another format
    /// hides nothing.
    /// </summary>
    internal static PresenceClaim? FindClaim(PresenceCaller caller) => caller.User?.FindFirst(ClaimType) is { } claim ? Parse(claim) : null;

    // The token names the topics.
    private protected override PresenceAccess DefaultAccessTo(PresenceCaller caller, string topic) => PresenceAccess.Allowed;

    private static PresenceClaim Parse(Claim claim) => Parsed.GetValue(claim, static claim => PresenceClaim.Parse(claim.Value));

    private static PresenceAccess Deny(string reason) => PresenceAccess.Refused(reason);

    private PresenceClaim ValidClaimOf(PresenceCaller caller) =>
        ClaimOf(caller.User) is var claim && claim.Error is { } error ? throw new PresenceRefusedException(error) : claim;

    /// <param name="decide">Receives the claim and the user id.</param>
    private PresenceAccess Decide(PresenceCaller caller, Func<PresenceClaim, string, PresenceAccess> decide)
    {
        if (caller.UserId is not { } user)
        {
            var isAuthenticated = caller.User?.Identities.Any(identity => identity.IsAuthenticated) == true;
            return isAuthenticated ? PresenceAccess.Refused(NoUserId, PresenceErrorCode.Unauthenticated) : Anonymous;
        }

        var claim = ClaimOf(caller.User);
        return claim.Error is { } error ? Deny(error) : decide(claim, user);
    }

    // A JSON array in the token becomes several claims.
    private PresenceClaim ClaimOf(ClaimsPrincipal? user) =>
        user?.FindAll(ClaimType).Take(2).ToList() switch
        {
            null or [] => _default,
            [var claim] => Parse(claim),
            _ => PresenceClaim.Invalid("Expected one JSON object."),
        };
}
