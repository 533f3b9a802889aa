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

    /// <summary>For the application's own calls to its authorizer. It names their topics, and no anonymous caller is admitted.</summary>
    public static DefaultRules OfDirectCall { get; } = new(new PresenceHubOptions()) { HasUsers = true, Trust = Trust.Topic };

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
    public PresenceAccess CheckTopic(PresenceCaller caller, string topic, bool isDecided) =>
        Trust != Trust.None || Names(Options.Topics, topic, caller.UserId) || ((isDecided || !NeedsTopics) && !IsGuarded(topic))
            ? PresenceAccess.Allowed
            : Closed(topic);

    /// <param name="isDecided">Whether the authorizer has its own rule about topics, which may rely on the key being the user's.</param>
    public PresenceAccess CheckKey(PresenceCaller caller, string key, bool isDecided)
    {
        var isChosenByPage = Trust == Trust.TopicAndKey && !isDecided;
        if (caller.IsAnonymous)
        {
            // If the application has users, an anonymous client must not be able to join under one of their ids.
            return Admits(caller) && (isChosenByPage || !HasUsers)
                ? PresenceAccess.Allowed
                : Refuse(
                    PresenceErrorCode.Unauthenticated,
                    NeedsUserToJoin,
                    isChosenByPage || !HasUsers
                        ? "To admit guests, set AllowAnonymous = true in PresenceHubOptions"
                        : "To admit guests, override MayJoinAsync in your authorizer"
                );
        }

        return isChosenByPage || caller.UserId == key ? PresenceAccess.Allowed
            : caller.UserId is null ? PresenceAccess.Refused(StandardPresenceAuthorizer.NoUserId)
            : PresenceAccess.Refused($"User {caller.UserId} cannot join as {key}: the key must be the user id.");
    }

    /// <summary>Rejects an anonymous caller, unless the application admits it.</summary>
    public PresenceAccess CheckCaller(PresenceCaller caller) => Admits(caller) ? PresenceAccess.Allowed : Anonymous(missingRule: null);

    public PresenceAccess CheckReader(PresenceCaller caller, string topic) =>
        Admits(caller)
            ? PresenceAccess.Allowed
            : Anonymous(
                $"If the topic is public, add options.AllowAnonymousReads(\"{Excerpt.Of(topic)}\") to AddSignalR().AddPresence, "
                    + "or list it in --public-topics on the standalone server"
            );

    /// <param name="isDecided">Whether the authorizer has its own rule about topics, which a user's status must not undermine.</param>
    public PresenceAccess CheckStatus(PresenceCaller caller, bool isDecided) =>
        !Admits(caller) ? Anonymous("To show any user's status to anyone, set options.AllowAnonymous = true and add options.AllowStatus()")
        : Options.AllowsStatus || Trust == Trust.Backend || !(HasIdentity || isDecided) ? PresenceAccess.Allowed
        : Refuse(
            PresenceErrorCode.Forbidden,
            "The status and last-seen time of users are not open to clients.",
            "To show every user's status, add options.AllowStatus() to AddSignalR().AddPresence. To show only some, override MayWatchAsync"
        );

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
