using System.Reflection;
using System.Runtime.ExceptionServices;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// This project makes SignalR call hub methods by reflection, because compiling them costs more than most tests do. SignalR then wraps
/// their exceptions, and this filter restores them. Add it to any application whose test expects the error of a hub method.
/// </summary>
internal sealed class ReflectedHubCalls : IPassiveHubFilter
{
    private const string CompilesMethods = "Microsoft.AspNetCore.SignalR.Hub.IsCustomAwaitableSupported";

    /// <summary>Does nothing in the end-to-end tests, which keep SignalR's default.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (AppContext.TryGetSwitch(CompilesMethods, out var compiles) && !compiles)
            services.PostConfigure<HubOptions>(options => options.AddFilter(new ReflectedHubCalls()));
    }

    public async ValueTask<object?> InvokeMethodAsync(HubInvocationContext call, Func<HubInvocationContext, ValueTask<object?>> next)
    {
        try
        {
            return await next(call);
        }
        catch (TargetInvocationException wrapper) when (wrapper.InnerException is { } error)
        {
            ExceptionDispatchInfo.Throw(error);
            throw;
        }
    }
}
