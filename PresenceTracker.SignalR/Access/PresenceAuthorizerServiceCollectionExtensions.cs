using PresenceTracker;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the rules for presence clients.</summary>
public static class PresenceAuthorizerServiceCollectionExtensions
{
    /// <summary>
    /// Registers a scoped <see cref="IPresenceAuthorizer"/>. Each call of one of its methods gets a new instance in a new service scope, so
    /// it can use a <c>DbContext</c>.
    /// </summary>
    /// <typeparam name="TAuthorizer">
    /// Usually derived from <see cref="StandardPresenceAuthorizer"/> or <see cref="ClaimsPresenceAuthorizer"/>.
    /// </typeparam>
    /// <exception cref="InvalidOperationException">Another authorizer class is registered, and its rules would be lost.</exception>
    public static IServiceCollection AddPresenceAuthorizer<TAuthorizer>(this IServiceCollection services)
        where TAuthorizer : class, IPresenceAuthorizer
    {
        var registration = services.LastOrDefault(service => service.ServiceType == typeof(IPresenceAuthorizer) && !service.IsKeyedService);
        var other = ApplicationAuthorizer.TypeOf(registration);
        if (other is not null && other != typeof(StandardPresenceAuthorizer) && !other.IsAssignableFrom(typeof(TAuthorizer)))
        {
            throw new InvalidOperationException(
                $"{typeof(TAuthorizer).Name} would replace the rules of {other.Name}, because an application has one authorizer. "
                    + "Put all rules into one class, or call services.RemoveAll<IPresenceAuthorizer>() first."
            );
        }

        return services.AddScoped<IPresenceAuthorizer, TAuthorizer>();
    }
}
