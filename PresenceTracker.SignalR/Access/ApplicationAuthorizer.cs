using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Handlers;

namespace PresenceTracker.SignalR.Access;

/// <summary>Resolves the application's authorizer, and finds out which rules it leaves at their defaults.</summary>
internal static class ApplicationAuthorizer
{
    /// <summary>Returns an authorizer that a singleton can keep, whatever the lifetime of the registered one.</summary>
    public static IPresenceAuthorizer Resolve(IServiceProvider services) =>
        services.GetRequiredService<CallbackLifetimes>().Resolve<IPresenceAuthorizer>(scopes => new ScopedAuthorizer(scopes))
        ?? throw new InvalidOperationException("The default IPresenceAuthorizer was removed. Register one with AddPresenceAuthorizer.");

    /// <summary>Runs several methods on one instance of the authorizer.</summary>
    public static ValueTask<T> CallAsync<T>(IPresenceAuthorizer authorizer, Func<IPresenceAuthorizer, ValueTask<T>> call) =>
        authorizer is ScopedAuthorizer scoped ? scoped.CallAsync(call) : call(authorizer);

    /// <returns>An error message if the rules of a registered authorizer would never be asked.</returns>
    public static string? FindUnusedRules(IServiceProvider services)
    {
        var lifetimes = services.GetRequiredService<CallbackLifetimes>();
        var types = lifetimes.RegistrationsOf<IPresenceAuthorizer>().ConvertAll(TypeOf);
        if (types is [.., var last] && last != typeof(StandardPresenceAuthorizer))
            return types.SkipLast(1).All(earlier => KeepsRulesOf(earlier, last)) ? null : SeveralAuthorizers(types);

        if (types.Exists(type => type != typeof(StandardPresenceAuthorizer)))
            return SeveralAuthorizers(types);

        return lifetimes.FindUnderOtherType<IPresenceAuthorizer>() is { Name: var name }
            ? $"The rules of {name} would not apply, because it is not registered as IPresenceAuthorizer. "
                + $"Register it with builder.Services.AddPresenceAuthorizer<{name}>()."
            : null;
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
        CallAsync(authorizer, static rules => new ValueTask<bool>(!IsDefault(rules.MayListAsync)));

    private static bool IsDefault(Delegate rule) =>
        rule.Method.DeclaringType == typeof(IPresenceAuthorizer) || rule.Method.DeclaringType == typeof(StandardPresenceAuthorizer);

    private static bool KeepsRulesOf(Type? earlier, Type? last) =>
        earlier == typeof(StandardPresenceAuthorizer) || earlier?.IsAssignableFrom(last) == true;

    private static string SeveralAuthorizers(IEnumerable<Type?> types)
    {
        var names = types.Select(type => type?.Name ?? "a factory").SkipWhile(name => name == nameof(StandardPresenceAuthorizer));
        return $"IPresenceAuthorizer is registered several times ({string.Join(", ", names)}), and only the last one would apply. "
            + "Put all rules into one class, or call services.RemoveAll<IPresenceAuthorizer>() before you register the one to use.";
    }
}
