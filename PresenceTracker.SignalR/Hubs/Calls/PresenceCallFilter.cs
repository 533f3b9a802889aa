global using HubPipeline = System.Func<Microsoft.AspNetCore.SignalR.HubInvocationContext, System.Threading.Tasks.ValueTask<object?>>;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>The outermost hub filter. It runs each call of a <see cref="PresenceHub"/> as its <see cref="HubRoute"/> says.</summary>
internal sealed class PresenceCallFilter(IServiceProvider services, SignalRInternals internals) : IHubFilter, IConfigureOptions<HubOptions>
{
    private readonly ConcurrentDictionary<Type, HubRoutes> _hubs = [];

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(ConnectionCalls.CallScope)))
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
        if (call.Hub is not PresenceHub)
            return next(call);

        var calls = ConnectionCalls.Of(call.Context);
        calls.UpdateUser(internals);
        var hub = _hubs.GetOrAdd(call.HubMethod.ReflectedType!, static (type, filter) => filter.CreateRoutes(type), this);
        var route = hub.Find(call.HubMethod);
        var run = route?.Run ?? next;
        if (!calls.MayOverlap || (route is null && !hub.IsSequential))
            return run(call);

        var subjects = route?.Method.Subjects?.Invoke(call.HubMethodArguments);
        return subjects is not null && route!.MayOverlap
            ? calls.RunOverlappingAsync(call, subjects, run)
            : calls.RunInOrderAsync(call, subjects, run);
    }

    private HubRoutes CreateRoutes(Type hubType) =>
        new(
            hubType,
            new ApplicationFilters(hubType, services, internals),
            services.GetRequiredService<IOptions<PresenceHubOptions>>().Value
        );
}
