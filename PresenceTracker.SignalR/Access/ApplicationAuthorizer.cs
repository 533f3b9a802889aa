using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Handlers;

namespace PresenceTracker.SignalR.Access;

/// <summary>Resolves the application's authorizer, and finds out which rules it leaves at their defaults.</summary>
internal static class ApplicationAuthorizer
{
    /// <summary>Returns an authorizer that a singleton can keep, whatever the lifetime of the registered one.</summary>
    public static IPresenceAuthorizer Resolve(IServiceProvider services)
    {
        var (lifetimes, schemes) = (services.GetRequiredService<CallbackLifetimes>(), services.GetService<IAuthenticationSchemeProvider>());
        var authorizer = lifetimes.Resolve<IPresenceAuthorizer>(scopes => new ScopedAuthorizer(scopes, schemes))
            ?? throw new InvalidOperationException("The default IPresenceAuthorizer was removed. Register one with AddPresenceAuthorizer.");
        (authorizer as StandardPresenceAuthorizer)?.UseSchemes(schemes);
        return authorizer;
    }

    /// <summary>True for every scoped authorizer, because a factory can return another type for each call.</summary>
    public static bool StampsMessages(IPresenceAuthorizer authorizer) => !IsDefault(authorizer.StampMessageAsync);

    /// <summary>Whether the authorizer has any rule about which topics a caller may list.</summary>
    public static ValueTask<bool> DecidesListingAsync(IPresenceAuthorizer authorizer) =>
        authorizer switch
        {
            ScopedAuthorizer scoped => scoped.CallAsync(DecidesListingAsync),
            StandardPresenceAuthorizer standard => new(!IsDefault(authorizer.MayListAsync) || !IsDefault(standard.MayAccessTopicAsync)),
            _ => new(true),
        };

    private static bool IsDefault(Delegate rule) =>
        rule.Method.DeclaringType == typeof(IPresenceAuthorizer) || rule.Method.DeclaringType == typeof(StandardPresenceAuthorizer);
}
