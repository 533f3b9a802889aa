using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;

namespace PresenceTracker.SignalR.Access;

/// <summary>Resolves the application's authorizer, and finds out which rules it leaves at their defaults.</summary>
internal static partial class ApplicationAuthorizer
{
    /// <summary>Returns an authorizer that a singleton can keep, whatever the lifetime of the registered one.</summary>
    public static IPresenceAuthorizer Resolve(IServiceProvider services) =>
        services.GetRequiredService<CallbackLifetimes>().Resolve<IPresenceAuthorizer>(scopes => new ScopedAuthorizer(scopes))
        ?? throw new InvalidOperationException("The default IPresenceAuthorizer was removed. Register one with AddPresenceAuthorizer.");

    public static void WarnIfSeveral(IServiceProvider services)
    {
        var registrations = services.GetRequiredService<CallbackLifetimes>().RegistrationsOf<IPresenceAuthorizer>();
        if (registrations.Count(each => TypeOf(each) != typeof(StandardPresenceAuthorizer)) is > 1 and var count)
            LogSeveral(services.GetRequiredService<ILogger<AccessPolicy>>(), count);
    }

    /// <returns>Null for a factory.</returns>
    public static Type? TypeOf(ServiceDescriptor? registration) =>
        registration?.ImplementationType ?? registration?.ImplementationInstance?.GetType();

    /// <summary>False if the authorizer is known to allow no more than the options do. It is not created for this.</summary>
    public static bool MayHaveAccessRules(IServiceProvider services) =>
        TypeOf(services.GetRequiredService<CallbackLifetimes>().RegistrationsOf<IPresenceAuthorizer>().LastOrDefault()) is not { } type
        || !type.IsAssignableTo(typeof(StandardPresenceAuthorizer))
        || type.IsAssignableTo(typeof(ClaimsPresenceAuthorizer))
        || AuthorizerOverrides.Of(type) is { DecidesTopics: true } or { Watch: true };

    /// <summary>True for every scoped authorizer, because a factory can return another type for each call.</summary>
    public static bool StampsMessages(IPresenceAuthorizer authorizer) => !IsDefault(authorizer.StampMessageAsync);

    /// <summary>Whether it replaces the default rule for listing. <c>MayAccessTopicAsync</c> only restricts that rule.</summary>
    public static ValueTask<bool> DecidesListingAsync(IPresenceAuthorizer authorizer) =>
        authorizer is ScopedAuthorizer scoped ? scoped.CallAsync(DecidesListingAsync) : new(!IsDefault(authorizer.MayListAsync));

    private static bool IsDefault(Delegate rule) =>
        rule.Method.DeclaringType == typeof(IPresenceAuthorizer) || rule.Method.DeclaringType == typeof(StandardPresenceAuthorizer);

    [LoggerMessage(
        3019,
        LogLevel.Warning,
        "IPresenceAuthorizer is registered {Count} times, and only the last registration applies. Put all rules into one class"
    )]
    private static partial void LogSeveral(ILogger logger, int count);
}
