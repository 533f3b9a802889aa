using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Fails the startup if an <see cref="EndpointGuard"/> could not be enforced under Azure SignalR Service, or if the service
/// would move connections between servers.
/// </summary>
internal sealed class AzureSignalRGuards(IServiceProvider services) : IStartupFilter
{
    private readonly ConcurrentDictionary<Type, bool> _requiresApiKey = new();

    public static void AddTo(IServiceCollection services)
    {
        // The first registration lets the endpoints check that the guards were added.
        services.TryAddSingleton<AzureSignalRGuards>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, AzureSignalRGuards>());
    }

    public static bool IsServiceInUse(IServiceProvider services) =>
        services.GetService<IEnumerable<MatcherPolicy>>()?.Any(IsAzurePolicy) == true;

    /// <exception cref="InvalidOperationException">The endpoint's guards need the services of <c>AddPresence</c>.</exception>
    public static void ThrowIfMissing(EndpointBuilder endpoint)
    {
        var provider = endpoint.ApplicationServices;
        var isNegotiate = endpoint.Metadata.OfType<NegotiateMetadata>().Any();
        if (isNegotiate && IsServiceInUse(provider) && provider.GetService<AzureSignalRGuards>() is null)
        {
            throw new InvalidOperationException(
                $"Access to '{endpoint.DisplayName}' cannot be checked under Azure SignalR Service. Call AddSignalR().AddPresence()."
            );
        }
    }

    public static bool IsNegotiate(Endpoint endpoint) => endpoint.Metadata.GetMetadata<NegotiateMetadata>() is not null;

    /// <summary>Whether the hub's clients had to negotiate with the API key, which the service does not pass on.</summary>
    public bool HasCheckedApiKey(Type hub) =>
        _requiresApiKey.GetOrAdd(hub, _ =>
            IsServiceInUse(services)
            && services
                .GetRequiredService<EndpointDataSource>()
                .Endpoints.Any(endpoint =>
                    endpoint.Metadata.GetMetadata<HubMetadata>()?.HubType == hub
                    && endpoint.Metadata.GetMetadata<BackendEndpoint>() is not null
                )
        );

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            next(app);
            if (!IsServiceInUse(services))
                return;

            var endpoints = services.GetRequiredService<EndpointDataSource>().Endpoints;
            ThrowIfRoutesDisagree(endpoints);
            ThrowIfClientsMigrate(endpoints);
        };

    // A migrated connection has no rooms or subscriptions on its new server, and its client does not notice. AddPresence<THub> is not
    // affected, because it tracks each connection in OnConnectedAsync.
    private void ThrowIfClientsMigrate(IEnumerable<Endpoint> endpoints)
    {
        var hubs = endpoints.Select(endpoint => endpoint.Metadata.GetMetadata<HubMetadata>()?.HubType).OfType<Type>();
        if (hubs.FirstOrDefault(hub => hub.IsAssignableTo(typeof(PresenceHub)) || RoomHub.HasRooms(services, hub)) is not { } affected)
            return;

        // Public members of the SDK, on which this package does not depend.
        var sdk = services.GetServices<MatcherPolicy>().First(IsAzurePolicy).GetType().Assembly;
        var type = typeof(IOptions<>).MakeGenericType(sdk.GetType("Microsoft.Azure.SignalR.ServiceOptions", throwOnError: true)!);
        var options = ((IOptions<object>)services.GetRequiredService(type)).Value;
        if (ValueOf(ValueOf(options, "GracefulShutdown"), "Mode")?.ToString() == "MigrateClients")
        {
            throw new InvalidOperationException(
                $"The clients of {affected.Name} would lose their presences without notice under GracefulShutdownMode.MigrateClients. "
                    + "In AddAzureSignalR, set options.GracefulShutdown.Mode = GracefulShutdownMode.Off, so that they reconnect."
            );
        }

        static object? ValueOf(object? target, string property) => target?.GetType().GetProperty(property)?.GetValue(target);
    }

    // The SDK serves all routes of a hub type with the metadata of whichever route is requested first.
    private static void ThrowIfRoutesDisagree(IEnumerable<Endpoint> endpoints)
    {
        foreach (var routes in endpoints.Where(IsNegotiate).GroupBy(endpoint => endpoint.Metadata.GetMetadata<HubMetadata>()?.HubType))
        {
            var guards = EndpointGuard.AllOf(routes.First()).ToHashSet();
            if (routes.Key is { } hub && !routes.All(route => guards.SetEquals(EndpointGuard.AllOf(route))))
            {
                throw new InvalidOperationException(
                    $"The routes of {hub.Name} have different access checks, which Azure SignalR Service cannot tell apart: "
                        + $"{string.Join(", ", routes)}. Derive a separate hub class for each route."
                );
            }
        }
    }

    // By name, because this package does not depend on the SDK.
    private static bool IsAzurePolicy(MatcherPolicy policy) => policy.GetType().Assembly.GetName().Name == "Microsoft.Azure.SignalR";
}
