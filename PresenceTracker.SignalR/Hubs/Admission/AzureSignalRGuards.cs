using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Enforces each <see cref="EndpointGuard"/> under Azure SignalR Service. There, the application only sees a client's negotiate request,
/// and the SDK replaces that endpoint during routing with one that keeps the metadata but not the request delegate.
/// </summary>
internal sealed class AzureSignalRGuards(IServiceProvider services) : MatcherPolicy, IEndpointSelectorPolicy, IStartupFilter
{
    private readonly ConditionalWeakTable<RouteEndpoint, RouteEndpoint> _guarded = [];

    // After the SDK's policy.
    public override int Order => int.MaxValue;

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<MatcherPolicy, AzureSignalRGuards>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, AzureSignalRGuards>());
    }

    // By name, because this package does not depend on the SDK.
    public static bool IsServiceInUse(IServiceProvider services) =>
        PoliciesOf(services).Any(policy => policy.GetType().Assembly.GetName().Name == "Microsoft.Azure.SignalR");

    /// <exception cref="InvalidOperationException">The endpoint needs this policy, which is not registered.</exception>
    public static void ThrowIfMissing(EndpointBuilder endpoint)
    {
        var provider = endpoint.ApplicationServices;
        var isNegotiate = endpoint.Metadata.OfType<NegotiateMetadata>().Any();
        if (isNegotiate && IsServiceInUse(provider) && !PoliciesOf(provider).OfType<AzureSignalRGuards>().Any())
        {
            throw new InvalidOperationException(
                $"Access to '{endpoint.DisplayName}' cannot be checked under Azure SignalR Service. Call AddSignalR().AddPresence()."
            );
        }
    }

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => endpoints.Any(IsNegotiate) && IsServiceInUse(services);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var index = 0; index < candidates.Count; index++)
        {
            if (candidates.IsValidCandidate(index) && candidates[index].Endpoint is RouteEndpoint endpoint && IsNegotiate(endpoint))
                candidates.ReplaceEndpoint(index, _guarded.GetValue(endpoint, WithGuards), candidates[index].Values);
        }

        return Task.CompletedTask;
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            next(app);
            if (IsServiceInUse(services))
                ThrowIfRoutesDisagree(services.GetRequiredService<EndpointDataSource>().Endpoints);
        };

    // The SDK serves all routes of a hub type with the metadata of whichever route is requested first.
    private static void ThrowIfRoutesDisagree(IEnumerable<Endpoint> endpoints)
    {
        foreach (var routes in endpoints.Where(IsNegotiate).GroupBy(endpoint => endpoint.Metadata.GetMetadata<HubMetadata>()?.HubType))
        {
            var guards = GuardsOf(routes.First()).ToHashSet();
            if (routes.Key is { } hub && !routes.All(route => guards.SetEquals(GuardsOf(route))))
            {
                throw new InvalidOperationException(
                    $"The routes of {hub.Name} have different access checks, which Azure SignalR Service cannot tell apart: "
                        + $"{string.Join(", ", routes)}. Derive a separate hub class for each route."
                );
            }
        }
    }

    private static IEnumerable<MatcherPolicy> PoliciesOf(IServiceProvider services) =>
        services.GetService<IEnumerable<MatcherPolicy>>() ?? [];

    private static bool IsNegotiate(Endpoint endpoint) => endpoint.Metadata.GetMetadata<NegotiateMetadata>() is not null;

    private static IReadOnlyList<EndpointGuard> GuardsOf(Endpoint endpoint) => endpoint.Metadata.GetOrderedMetadata<EndpointGuard>();

    private static RouteEndpoint WithGuards(RouteEndpoint endpoint)
    {
        var guarded = GuardsOf(endpoint).Aggregate(endpoint.RequestDelegate!, (next, guard) => guard.Wrap(next));
        return new(guarded, endpoint.RoutePattern, endpoint.Order, endpoint.Metadata, endpoint.DisplayName);
    }
}
