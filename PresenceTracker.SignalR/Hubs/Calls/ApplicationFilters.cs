using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>Marks a filter of ours that is thread-safe and never rejects or changes a call.</summary>
internal interface IPassiveHubFilter : IHubFilter;

/// <summary>The hub filters that an application has registered for one hub.</summary>
internal sealed class ApplicationFilters
{
    private readonly IHubFilter[] _filters;

    public ApplicationFilters(Type hubType, IServiceProvider services, SignalRInternals internals)
    {
        // SignalR uses the options of a hub only if AddHubOptions has copied the global ones into them, including our filter.
        var ownType = typeof(IOptions<>).MakeGenericType(typeof(HubOptions<>).MakeGenericType(hubType));
        var own = ((IOptions<HubOptions>)services.GetRequiredService(ownType)).Value;
        Options = internals.FiltersOf(own).Any(filter => filter is PresenceCallFilter)
            ? own
            : services.GetRequiredService<IOptions<HubOptions>>().Value;
        _filters = [.. internals.FiltersOf(Options).Where(filter => filter is not PresenceCallFilter)];
        InterceptCalls = _filters.Select(internals.TypeOf).Any(Intercepts);
    }

    /// <summary>The options that are in effect for the hub.</summary>
    public HubOptions Options { get; }

    /// <summary>False if the filters handle only connects and disconnects.</summary>
    public bool InterceptCalls { get; }

    /// <summary>Runs the call through the filters, with <paramref name="method"/> in place of the hub's method.</summary>
    public async Task<object?> RunAsync(HubInvocationContext call, HubPipeline method) =>
        await Enumerable
            .Reverse(_filters)
            .Aggregate(method, (next, filter) => context => filter.InvokeMethodAsync(context, next))(call)
            .ConfigureAwait(false);

    private static bool Intercepts(Type type)
    {
        if (type.IsAssignableTo(typeof(IPassiveHubFilter)))
            return false;

        // True unless the type is known to use the interface's default InvokeMethodAsync, which only passes the call on.
        return type.IsAbstract
            || !type.GetInterfaceMap(typeof(IHubFilter))
                .TargetMethods.Contains(typeof(IHubFilter).GetMethod(nameof(IHubFilter.InvokeMethodAsync)));
    }
}
