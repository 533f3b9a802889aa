using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// What clients may do according to the application's options. An application without any identity is open. In any other, anonymous callers
/// get nothing, and users get what the options name. The <see cref="AccessPolicy"/> attaches a copy to the caller of each request, where
/// the methods of <see cref="StandardPresenceAuthorizer"/> find it. Immutable.
/// </summary>
internal sealed record DefaultRules(PresenceHubOptions Options)
{
    public const string NeedsUser = "This request requires authentication.";

    public const string NeedsUserToJoin = "Authentication is required to join a topic.";

    private const string GuestsAdvice = "To admit guests, set options.AllowAnonymous = true in AddSignalR().AddPresence";

    private static readonly PresenceAccess UnknownTopics = PresenceAccess.Refused(
        "A direct call of the authorizer does not know the named topics. Call HttpContext.MayReadPresenceTopicAsync instead."
    );

    /// <summary>For the application's own calls to its authorizer. They admit no anonymous caller, and know none of its options.</summary>
    public static DefaultRules OfDirectCall { get; } = new(new PresenceHubOptions()) { HasUsers = true };

    /// <summary>Whether the application has an authentication scheme.</summary>
    public bool HasUsers { get; private init; }

    public bool HasApiKey { get; private init; }

    /// <summary>Whether clients reach only the topics that the application names or decides.</summary>
    public bool NeedsTopics => HasIdentity || Array.Exists(Guarded, topics => topics.Name is null);

    private IAuthenticationSchemeProvider? Schemes { get; init; }

    private GuardedTopics[] Guarded { get; init; } = [];

    private Trust Trust { get; init; }

    // An application that rejects anonymous callers without having a scheme identifies its users in its own middleware.
    private bool HasIdentity => HasUsers || HasApiKey || Options.AllowAnonymous == false;

    public static DefaultRules Create(IServiceProvider services) =>
        new(services.GetRequiredService<IOptions<PresenceHubOptions>>().Value)
        {
            HasApiKey = services.GetRequiredService<IOptions<PresenceApiOptions>>().Value.ApiKey is not null,
            Schemes = services.GetService<IAuthenticationSchemeProvider>(),
            Guarded = [new(GuardedTopics.PrivateChannelPrefix, IsPrefix: true), .. services.GetServices<GuardedTopics>()],
        };

    /// <summary>Returns the rules for one request. An application can add an authentication scheme while it runs.</summary>
    public async ValueTask<DefaultRules> ForAsync(Trust trust) =>
        this with
        {
            Trust = trust,
            HasUsers = Schemes is not null && (await Schemes.GetAllSchemesAsync().ConfigureAwait(false)).Any(),
        };

    public bool IsPublic(string topic) => Names(Options.PublicTopics, topic, user: null);

    /// <summary>If the application names its topics, not even its authorizer can open another one to clients.</summary>
    public PresenceAccess CheckNamed(PresenceCaller caller, string topic) =>
        Trust != Trust.None || Options.Topics is [] || MatchesAny(Options.Topics, topic, caller.UserId) ? PresenceAccess.Allowed
        : Admits(caller) ? Closed(topic)
        : CheckReader(caller, topic);

    /// <param name="isDecided">Whether the authorizer has its own rule about topics.</param>
    public PresenceAccess CheckTopic(PresenceCaller caller, string topic, bool isDecided)
    {
        if (Trust != Trust.None || Names(Options.Topics, topic, caller.UserId))
            return PresenceAccess.Allowed;

        var needsNoName = isDecided || !NeedsTopics;
        if (needsNoName && !IsGuarded(topic))
            return PresenceAccess.Allowed;

        return ReferenceEquals(this, OfDirectCall) ? UnknownTopics : Closed(topic);
    }

    /// <summary>The rule for keys in the base methods. An override can replace it, as far as <see cref="RestrictKey"/> allows.</summary>
    /// <param name="isDecided">Whether the authorizer has its own rule about topics, which may rely on the key being the user's.</param>
    public PresenceAccess CheckKey(PresenceCaller caller, string key, bool isDecided)
    {
        var isChosenByPage = Trust == Trust.TopicAndKey && !isDecided;
        if (!caller.IsAnonymous)
            return isChosenByPage || caller.UserId == key ? PresenceAccess.Allowed : PresenceAccess.Refused(WhyNotOwnKey(caller, key));

        if (!Admits(caller))
            return CheckJoiner(caller);

        // If the application has users, an anonymous client must not be able to join under one of their ids.
        var isChosenByServer = isChosenByPage || Trust == Trust.RoomGuest;
        return isChosenByServer || !HasUsers
            ? PresenceAccess.Allowed
            : Refuse(PresenceErrorCode.Unauthenticated, NeedsUserToJoin, "To let guests join, override MayJoinAsync in your authorizer");
    }

    /// <summary>Rejects a join that the authorizer has granted, if a client has chosen a key that can be another user's.</summary>
    public PresenceAccess RestrictKey(PresenceAccess granted, PresenceCaller caller, string key)
    {
        if (key == caller.UserId || key == caller.ConnectionId)
            return granted;

        var isChosenByApplication = Trust is Trust.TopicAndKey or Trust.Backend;
        if (isChosenByApplication || Options.AllowOtherKeys)
            return granted;

        const string Advice =
            "Your authorizer has allowed a key that is not the caller's ID. Only if it checks keys itself, "
            + "set options.AllowOtherKeys = true in AddSignalR().AddPresence";
        if (!caller.IsAnonymous)
            return Refuse(PresenceErrorCode.Forbidden, "A user can only join under their own user id.", Advice);

        return HasUsers ? Refuse(PresenceErrorCode.Unauthenticated, NeedsUserToJoin, Advice) : granted;
    }

    /// <summary>Decides on a message that the authorizer has allowed without a sender, and that would look like a backend's.</summary>
    public PresenceAccess CheckMissingSender()
    {
        if (!HasIdentity || Trust == Trust.Backend || Options.AllowOtherKeys)
            return PresenceAccess.Allowed;

        const string Advice =
            "Your authorizer has allowed a message without a sender, which looks like one from your backend. If that is intended, "
            + "set options.AllowOtherKeys = true in AddSignalR().AddPresence";
        return Refuse(PresenceErrorCode.Forbidden, PresenceAccess.NotJoined.Reason!, Advice);
    }

    /// <summary>Rejects an anonymous caller, unless the application admits it. The next three methods differ only in their texts.</summary>
    public PresenceAccess CheckCaller(PresenceCaller caller) => Admits(caller) ? PresenceAccess.Allowed : Anonymous(missingRule: null);

    public PresenceAccess CheckJoiner(PresenceCaller caller) =>
        Admits(caller) ? PresenceAccess.Allowed : Refuse(PresenceErrorCode.Unauthenticated, NeedsUserToJoin, GuestsAdvice);

    public PresenceAccess CheckReader(PresenceCaller caller, string topic) =>
        Admits(caller)
            ? PresenceAccess.Allowed
            : Anonymous(
                $"If the topic is public, add options.AllowAnonymousReads(\"{Excerpt.Of(topic)}\") to AddSignalR().AddPresence, "
                    + "or list it in --public-topics on the standalone server. "
                    + "If your authorizer decides what guests read, set options.AllowAnonymous = true"
            );

    public PresenceAccess CheckWatcher(PresenceCaller caller) =>
        Admits(caller)
            ? PresenceAccess.Allowed
            : Anonymous("To show any user's status to anyone, set options.AllowAnonymous = true and add options.AllowStatus()");

    /// <param name="isDecided">Whether the authorizer has its own rule about topics, which a user's status must not undermine.</param>
    public PresenceAccess CheckStatus(PresenceCaller caller, bool isDecided)
    {
        if (!Admits(caller))
            return CheckWatcher(caller);

        var isOpenApplication = !HasIdentity && !isDecided;
        if (isOpenApplication || Options.AllowsStatus || Trust == Trust.Backend)
            return PresenceAccess.Allowed;

        return Refuse(
            PresenceErrorCode.Forbidden,
            "The status and last-seen time of users are not open to clients.",
            "To show every user's status, add options.AllowStatus() to AddSignalR().AddPresence. To show only some, override MayWatchAsync"
        );
    }

    private static string WhyNotOwnKey(PresenceCaller caller, string key) =>
        caller.UserId is null
            ? StandardPresenceAuthorizer.NoUserId
            : $"User {caller.UserId} cannot join as {key}: the key must be the user id.";

    private static bool MatchesAny(IEnumerable<string> patterns, string topic, string? user) =>
        patterns.Any(pattern => TopicPattern.Matches(pattern, topic, user));

    private PresenceAccess Closed(string topic) =>
        Refuse(
            PresenceErrorCode.Forbidden,
            "This topic is not open to clients.",
            (IsGuarded(topic) ? "Your own hub or a private channel can use this topic, and opening it bypasses their checks. " : "")
                + $"If clients may use the topic, add options.AllowTopics(\"{Excerpt.Of(topic)}\") to AddSignalR().AddPresence, "
                + "or a prefix that ends in *. On the standalone server, the topic needs a user token or the API key"
        );

    private static PresenceAccess Refuse(PresenceErrorCode code, string reason, string? missingRule) =>
        PresenceAccess.Of(new(code, reason) { MissingRule = missingRule });

    private PresenceAccess Anonymous(string? missingRule) =>
        Refuse(PresenceErrorCode.Unauthenticated, HasApiKey && !HasUsers ? "This request requires the API key." : NeedsUser, missingRule);

    private bool Admits(PresenceCaller caller) => !caller.IsAnonymous || Trust == Trust.Backend || (Options.AllowAnonymous ?? !HasIdentity);

    private bool IsGuarded(string topic) => Array.Exists(Guarded, topics => topics.Contains(topic));

    // "*" is the quickest way to open an application, and must not undo the checks in its hub methods.
    private bool Names(string[] patterns, string topic, string? user) =>
        patterns is not [] && MatchesAny(IsGuarded(topic) ? patterns.Where(pattern => pattern != "*") : patterns, topic, user);
}
