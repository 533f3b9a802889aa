// The rest of a hub call: the remaining filters, and then the method.
global using HubPipeline = System.Func<Microsoft.AspNetCore.SignalR.HubInvocationContext, System.Threading.Tasks.ValueTask<object?>>;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// The outermost hub filter, through which every call of a <see cref="PresenceHub"/> passes before the application's filters. It looks up
/// the method's <see cref="HubRoute"/>, which says how to run the call and when it may start. Thread-safe.
/// </summary>
/// <remarks>
/// SignalR runs a connection's calls one at a time, so one slow join would delay all others. A client can ask for its presence calls to
/// overlap. They then wait only for earlier calls with the same subject, such as the same topic.
/// </remarks>
internal sealed class PresenceCallFilter(IServiceProvider services, SignalRInternals internals) : IHubFilter, IConfigureOptions<HubOptions>
{
    private readonly ConcurrentDictionary<Type, HubRoutes> _routesByHub = [];

    /// <summary>Registers the filter for all hubs. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ImplementationType == typeof(PresenceCallFilter)))
            return;

        // Filters run in the order of their registration.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<HubOptions>, PresenceCallFilter>());
        services.AddSingleton(SignalRInternals.Current);
        services.AddScoped<ConnectionCalls.CallScope>();
    }

    public void Configure(HubOptions options) => options.AddFilter(this);

    public ValueTask<object?> InvokeMethodAsync(HubInvocationContext invocationContext, HubPipeline next)
    {
        var call = invocationContext;
        ClientActivity.Current?.Pacer?.OnCall();
        if (call.Context.Features.Get<SocketActivity>() is { } activity && PresenceMethods.UserSends.IsSend(call.HubMethodName))
            activity.NoteSend();
        if (call.Hub is not PresenceHub)
            return next(call);

        // Filters and hub methods must check the claims of the connection's latest token.
        var connection = ConnectionCalls.Of(call.Context);
        connection.Client.Identity.UpdateContextUser(call.Context, internals);

        // An application's filters may guard only the basic methods. For a method that gives the same access, route.Run replaces
        // SignalR's pipeline (next) with one that first shows those filters the equivalent basic call, or rejects the call.
        var routes = _routesByHub.GetOrAdd(call.HubMethod.ReflectedType!, static (hub, filter) => filter.CreateRoutes(hub), this);
        var route = routes.Find(call.HubMethod);
        var run = route?.Run ?? next;
        if (route is { MayMerge: true })
            connection.AllowMerging();

        // Unless the client has asked for overlapping calls, SignalR alone decides when a call starts.
        if (!connection.MayOverlap)
            return run(call);

        // The application's own methods have no route. If they expect to run alone, null subjects make them wait for all presence calls.
        if (route is null)
            return routes.IsSequential ? connection.RunInOrderAsync(call, subjects: null, run) : run(call);

        // Wait for the earlier calls that share a subject, or for all if subjects is null. An overlapping call lets later ones start.
        // A route does not allow that if the call runs the application's code, which may expect one call at a time.
        var subjects = route.Method.Subjects?.Invoke(call.HubMethodArguments);
        return subjects is not null && route.MayOverlap
            ? connection.RunOverlappingAsync(call, subjects, run)
            : connection.RunInOrderAsync(call, subjects, run);
    }

    private HubRoutes CreateRoutes(Type hub) =>
        new(hub, new ApplicationFilters(hub, services, internals), services.GetRequiredService<IOptions<PresenceHubOptions>>().Value);
}
