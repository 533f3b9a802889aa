using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;

namespace PresenceTracker.SignalR.Access;

/// <summary>Resolves the application's authorizer, and finds out which rules it leaves at their defaults.</summary>
internal static partial class ApplicationAuthorizer
{
    /// <summary>Returns an authorizer that a singleton can keep, whatever the lifetime of the registered one.</summary>
    public static IPresenceAuthorizer Resolve(IServiceProvider services)
    {
        var (lifetimes, schemes) = (services.GetRequiredService<CallbackLifetimes>(), services.GetService<IAuthenticationSchemeProvider>());
        var count = lifetimes.RegistrationsOf<IPresenceAuthorizer>().Count(each => each.ImplementationType != typeof(UserIdAuthorizer));
        if (count > 1)
            LogSeveral(services.GetRequiredService<ILogger<AuthorizerNotice>>(), count);

        var authorizer = lifetimes.Resolve<IPresenceAuthorizer>(scopes => new ScopedAuthorizer(scopes, schemes))
            ?? throw new InvalidOperationException("The default IPresenceAuthorizer was removed. Register one with AddPresenceAuthorizer.");
        (authorizer as StandardPresenceAuthorizer)?.UseSchemes(schemes);
        return authorizer;
    }

    /// <summary>True for every scoped authorizer, because a factory can return another type for each call.</summary>
    public static bool StampsMessages(IPresenceAuthorizer authorizer) => !IsDefault(authorizer.StampMessageAsync);

    /// <summary>Whether it replaces the default rule for listing. <c>MayAccessTopicAsync</c> only restricts that rule.</summary>
    public static ValueTask<bool> DecidesListingAsync(IPresenceAuthorizer authorizer) =>
        authorizer is ScopedAuthorizer scoped ? scoped.CallAsync(DecidesListingAsync) : new(!IsDefault(authorizer.MayListAsync));

    /// <summary>Allows the request unless the authorizer overrides <c>MayAccessTopicAsync</c>, which no endpoint may bypass.</summary>
    public static ValueTask<PresenceAccess> AskIfItRestrictsTopicsAsync(
        IPresenceAuthorizer authorizer,
        Func<IPresenceAuthorizer, ValueTask<PresenceAccess>> ask
    ) =>
        authorizer switch
        {
            ScopedAuthorizer scoped => scoped.CallAsync(inner => AskIfItRestrictsTopicsAsync(inner, ask)),
            StandardPresenceAuthorizer standard when !IsDefault(standard.MayAccessTopicAsync) => ask(authorizer),
            _ => new(PresenceAccess.Allowed),
        };

    private static bool IsDefault(Delegate rule) =>
        rule.Method.DeclaringType == typeof(IPresenceAuthorizer) || rule.Method.DeclaringType == typeof(StandardPresenceAuthorizer);

    [LoggerMessage(
        3019,
        LogLevel.Warning,
        "IPresenceAuthorizer is registered {Count} times, and only the last registration applies. Put all rules into one class"
    )]
    private static partial void LogSeveral(ILogger logger, int count);
}
