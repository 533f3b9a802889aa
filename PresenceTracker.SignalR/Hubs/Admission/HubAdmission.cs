using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.Rooms;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Passes the first request of each hub connection through the <see cref="ConnectionGate"/>, which queues new connections under load and
/// rejects them while the node shuts down (drains). Applications map their own hubs, so this is a routing policy: it swaps each registered
/// hub's endpoint for a copy that waits at the gate, after the application's middleware and before any WebSocket upgrade.
/// </summary>
/// <remarks>
/// An <see cref="EndpointGuard"/> is an access check, stored in both an endpoint's delegate and its metadata. Under Azure SignalR Service,
/// the application only sees negotiate requests, whose delegate the SDK replaces. The copy then has no gate, and only restores the guards.
/// Either copy also has a <see cref="HubSignInGuard"/>.
/// </remarks>
internal sealed class HubAdmission(ConnectionGate gate, IServiceProvider services) : MatcherPolicy, IEndpointSelectorPolicy
{
    // The registered hubs, and whether their connections also need the stored bans, and free memory.
    private readonly ConcurrentDictionary<Type, (bool Bans, bool Memory)> _hubs = new();
    private readonly ConditionalWeakTable<RouteEndpoint, RouteEndpoint> _replacements = [];
    private bool? _usesAzure;

    // After the policies that choose an endpoint, and after that of the Azure SDK.
    public override int Order => int.MaxValue;

    private bool UsesAzure => _usesAzure ??= AzureSignalRGuards.IsServiceInUse(services);

    /// <summary>Adds this policy, and the service that moves clients to other nodes at shutdown. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        DrainService.AddTo(services);
        services.TryAddSingleton<HubAdmission>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<MatcherPolicy, HubAdmission>(provider => provider.GetRequiredService<HubAdmission>())
        );
    }

    /// <summary>The last registration wins, so this replaces only SignalR's handler, not that of AddPresence or the application.</summary>
    public static void ReplaceDefaultHandler(IServiceCollection services)
    {
        var handler = typeof(HubConnectionHandler<>);
        if (services.LastOrDefault(service => service.ServiceType == handler)?.ImplementationType == handler)
            services.AddSingleton(handler, typeof(GatedConnectionHandler<>));
    }

    /// <summary>Registers a hub, so that its connections pass through the gate. Call it when the hub is mapped.</summary>
    public HubAdmission Add(Type hub, bool needsBans, bool needsMemory)
    {
        // SignalR has just registered the callback that aborts its connections and discards their unsent messages. Callbacks run newest
        // first, so ours runs before it, and after those that the application registers later.
        if (_hubs.IsEmpty)
            services.GetService<IHostApplicationLifetime>()?.ApplicationStopping.Register(gate.CloseHubs);
        _hubs[hub] = (needsBans, needsMemory);
        return this;
    }

    /// <summary>True at once if the endpoint is a gated copy (its metadata has this policy). Otherwise waits at the gate now.</summary>
    public async ValueTask<bool> TryAdmitAsync(ConnectionContext connection, Type hub) =>
        connection.GetHttpContext()?.GetEndpoint()?.Metadata.GetMetadata<HubAdmission>() is not null
        || await gate.AdmitAsync(connection.ConnectionClosed, _hubs[hub].Bans, _hubs[hub].Memory).ConfigureAwait(false) is null;

    /// <summary>Registers an admitted connection with the gate, which closes it at shutdown so that its client reconnects.</summary>
    /// <returns>Null under Azure SignalR Service, which chooses the server for a client, and has a graceful shutdown of its own.</returns>
    public LiveConnection? Open(ConnectionContext connection) =>
        UsesAzure ? null : gate.Open(() => HubClient.End(connection.Features, connection.Abort), connection.ConnectionClosed);

    /// <summary>False if the hub is not known to use presence. It still can, through a service that it resolves.</summary>
    public bool UsesPresence(Type hub) => _hubs[hub].Memory;

    /// <summary>Counts the memory of a connection as ours, if its hub uses presence. Dispose the result when it has ended.</summary>
    public IDisposable? CountMemory(Type hub) => _hubs[hub].Memory ? gate.CountMemory() : null;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => endpoints.Any(IsReplaced);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var index = 0; index < candidates.Count; index++)
        {
            if (candidates.IsValidCandidate(index) && candidates[index].Endpoint is RouteEndpoint endpoint && IsReplaced(endpoint))
                candidates.ReplaceEndpoint(index, _replacements.GetValue(endpoint, Replace), candidates[index].Values);
        }

        return Task.CompletedTask;
    }

    private static RequestDelegate WithGuards(Endpoint endpoint, RequestDelegate next) =>
        EndpointGuard.AllOf(endpoint).Aggregate(next, (rest, guard) => guard.Wrap(rest));

    // That endpoint serves only open connections.
    private static bool IsAuthenticationRefresh(Endpoint endpoint) =>
        endpoint.Metadata.GetMetadata<AuthenticationRefreshMetadata>() is not null;

    private bool IsReplaced(Endpoint endpoint) => UsesAzure ? AzureSignalRGuards.IsNegotiate(endpoint) : HubOf(endpoint) is not null;

    private Type? HubOf(Endpoint endpoint) =>
        endpoint.Metadata.GetMetadata<HubMetadata>()?.HubType is { } hub && _hubs.ContainsKey(hub) ? hub : null;

    // SignalR adds a hub's connection options only to its negotiate endpoint, which is below its route, as is that for refreshes.
    private IEnumerable<HttpConnectionDispatcherOptions> OptionsOf(RouteEndpoint hub)
    {
        var route = hub.RoutePattern.RawText?.TrimEnd('/');
        var isBelow = AzureSignalRGuards.IsNegotiate(hub) || IsAuthenticationRefresh(hub);
        var negotiate = $"{(isBelow ? route?[..Math.Max(route.LastIndexOf('/'), 0)] : route)}/negotiate";
        return services
            .GetRequiredService<EndpointDataSource>()
            .Endpoints.Where(endpoint => (endpoint as RouteEndpoint)?.RoutePattern.RawText == negotiate)
            .SelectMany(endpoint => endpoint.Metadata.OfType<HttpConnectionDispatcherOptions>());
    }

    /// <returns>Null for the application's own hub: with a limit on unsent bytes, its broadcasts would wait for a slow client.</returns>
    private TimeSpan? LiftDelayOf(RouteEndpoint endpoint) =>
        HubOf(endpoint)!.IsAssignableTo(typeof(PresenceHub))
            ? OptionsOf(endpoint).Min(options => (TimeSpan?)LimitedWebSocket.LiftDelayFor(options.TransportSendTimeout))
            : null;

    // An application that only uses the backplane has no sessions.
    private RequestDelegate WithSignIn(RouteEndpoint endpoint, RequestDelegate next) =>
        HubOf(endpoint) is { } hub && SignOuts.Find(services) is not null
            ? new HubSignInGuard(
                hub,
                UsesPresence(hub),
                OptionsOf(endpoint).Any(options => options.CloseOnAuthenticationExpiration),
                UsesAzure
            ).Wrap(next)
            : next;

    private RouteEndpoint Replace(RouteEndpoint endpoint)
    {
        var (metadata, next) = (endpoint.Metadata, endpoint.RequestDelegate!);
        if (UsesAzure || IsAuthenticationRefresh(endpoint))
            return new(
                WithGuards(endpoint, WithSignIn(endpoint, next)),
                endpoint.RoutePattern,
                endpoint.Order,
                metadata,
                endpoint.DisplayName
            );

        var hub = HubOf(endpoint)!;
        var needs = _hubs[hub];
        var isNegotiate = AzureSignalRGuards.IsNegotiate(endpoint);
        var usesPresence = needs.Memory;
        if (usesPresence && !isNegotiate && !metadata.Contains(PresenceWebSocketFeature.Metadata))
        {
            next = PresenceWebSocketFeature.Wrap(next, services, LiftDelayOf(endpoint));
            if (RoomHub.HasRooms(services, hub))
                next = DirectUpgrade.Wrap(next);
        }

        // The guards also run first, so that a request that they reject takes no place in the queue.
        var admit = WithGuards(endpoint, WithSignIn(endpoint, AdmitAsync));
        var resume = WithSignIn(endpoint, context => PresenceMethods.UserSends.ServeAsync(context, next));
        return new(ServeAsync, endpoint.RoutePattern, endpoint.Order, new([.. metadata, this]), endpoint.DisplayName);

        // A request with an id was admitted when it negotiated, because SignalR accepts only the ids that it has issued.
        Task ServeAsync(HttpContext context) =>
            isNegotiate || StringValues.IsNullOrEmpty(context.Request.Query["id"]) ? admit(context) : resume(context);

        async Task AdmitAsync(HttpContext context)
        {
            var rejected = await gate.AdmitAsync(context.RequestAborted, needs.Bans, needs.Memory).ConfigureAwait(false);
            await (rejected is null ? next(context) : rejected.ToProblem(context.Response).ExecuteAsync(context)).ConfigureAwait(false);
        }
    }
}
