using PresenceTracker;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the rules for presence clients.</summary>
public static class PresenceAuthorizerServiceCollectionExtensions
{
    /// <summary>
    /// Registers a scoped <see cref="IPresenceAuthorizer"/>. Each call of one of its methods gets a new instance in a new service scope, so
    /// it can use a <c>DbContext</c>. An application has one authorizer: the one that it registers last.
    /// </summary>
    /// <typeparam name="TAuthorizer">
    /// Usually derived from <see cref="StandardPresenceAuthorizer"/> or <see cref="ClaimsPresenceAuthorizer"/>.
    /// </typeparam>
    /// <remarks>For the joins and lists of Blazor Server components, also call <c>UsePresenceAuthorizer</c>.</remarks>
    public static IServiceCollection AddPresenceAuthorizer<TAuthorizer>(this IServiceCollection services)
        where TAuthorizer : class, IPresenceAuthorizer => services.AddScoped<IPresenceAuthorizer, TAuthorizer>();
}
