using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Primitives;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Passes the first request of each hub connection through the <see cref="ConnectionGate"/>, after the application's middleware and before
/// any WebSocket upgrade. It is a routing policy, because applications map their own hubs.
/// </summary>
internal sealed class HubAdmission(ConnectionGate gate, IServiceProvider services) : MatcherPolicy, IEndpointSelectorPolicy
{
    // For each hub with a gated handler, whether it needs the bans.
    private readonly ConcurrentDictionary<Type, bool> _hubs = new();
    private readonly ConditionalWeakTable<RouteEndpoint, RouteEndpoint> _gated = [];

    // After the policies that choose an endpoint.
    public override int Order => int.MaxValue;

    /// <summary>Adds admission and draining for hubs and all other endpoints. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        DrainService.AddTo(services);
        services.TryAddSingleton<HubAdmission>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<MatcherPolicy, HubAdmission>(provider => provider.GetRequiredService<HubAdmission>())
        );
    }

    /// <summary>False for a connection that came another way, such as through Azure SignalR Service.</summary>
    public static bool HasAdmitted(ConnectionContext connection) =>
        connection.GetHttpContext()?.GetEndpoint()?.Metadata.GetMetadata<HubAdmission>() is not null;

    /// <summary>Call it when the hub is mapped.</summary>
    public void Add(Type hub, bool needsBans) => _hubs[hub] = needsBans;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) =>
        endpoints.Any(IsGated) && !AzureSignalRGuards.IsServiceInUse(services);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var index = 0; index < candidates.Count; index++)
        {
            if (candidates.IsValidCandidate(index) && candidates[index].Endpoint is RouteEndpoint endpoint && IsGated(endpoint))
                candidates.ReplaceEndpoint(index, _gated.GetValue(endpoint, WithAdmission), candidates[index].Values);
        }

        return Task.CompletedTask;
    }

    private bool IsGated(Endpoint endpoint) => endpoint.Metadata.GetMetadata<HubMetadata>() is { } hub && _hubs.ContainsKey(hub.HubType);

    private RouteEndpoint WithAdmission(RouteEndpoint endpoint)
    {
        var (metadata, next) = (endpoint.Metadata, endpoint.RequestDelegate!);
        var needsBans = _hubs[metadata.GetRequiredMetadata<HubMetadata>().HubType];
        var isNegotiate = metadata.GetMetadata<NegotiateMetadata>() is not null;

        // The guards also run first, so that a request that they reject takes no place in the queue.
        var admit = metadata.GetOrderedMetadata<EndpointGuard>().Aggregate((RequestDelegate)AdmitAsync, (rest, guard) => guard.Wrap(rest));
        return new(ServeAsync, endpoint.RoutePattern, endpoint.Order, new([.. metadata, this]), endpoint.DisplayName);

        // A request with an id was admitted when it negotiated, because SignalR accepts only the ids that it has issued.
        Task ServeAsync(HttpContext context) =>
            isNegotiate || StringValues.IsNullOrEmpty(context.Request.Query["id"]) ? admit(context) : next(context);

        async Task AdmitAsync(HttpContext context)
        {
            var rejected = await gate.AdmitAsync(context.RequestAborted, needsBans).ConfigureAwait(false);
            await (rejected is null ? next(context) : rejected.ToProblem(context.Response).ExecuteAsync(context)).ConfigureAwait(false);
        }
    }
}
