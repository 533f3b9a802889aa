namespace PresenceTracker.Tests.Support;

/// <summary>A hub filter that is written as a lambda.</summary>
internal sealed class DelegateHubFilter(DelegateHubFilter.Invoke invoke) : IHubFilter
{
    public delegate ValueTask<object?> Invoke(HubInvocationContext call, Func<HubInvocationContext, ValueTask<object?>> next);

    /// <summary>Rejects the matching calls with the message "Denied."</summary>
    public static DelegateHubFilter Denying(Func<HubInvocationContext, bool> matches) =>
        new((call, next) => matches(call) ? throw new HubException("Denied.") : next(call));

    public void AddTo(IServiceCollection services) => services.Configure<HubOptions>(options => options.AddFilter(this));

    public ValueTask<object?> InvokeMethodAsync(
        HubInvocationContext invocationContext,
        Func<HubInvocationContext, ValueTask<object?>> next
    ) => invoke(invocationContext, next);
}
