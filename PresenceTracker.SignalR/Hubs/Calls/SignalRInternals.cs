using System.Reflection;
using System.Security.Claims;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// Every private member of SignalR that this package uses. A member is null if this version of ASP.NET Core does not have it. Only a
/// <see cref="PresenceHub"/> needs them, so <see cref="Check"/> runs when one is mapped.
/// </summary>
/// <param name="Filters">The filters of a hub. Those written for an earlier release must also guard the newer hub methods.</param>
/// <param name="User">The user of a connection. Hub methods and filters must see the claims of its latest token.</param>
/// <param name="FilterType">The type of a filter that was added by type. It shows whether the filter intercepts calls.</param>
internal sealed partial record SignalRInternals(PropertyInfo? Filters, FieldInfo? User, FieldInfo? FilterType)
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    public static SignalRInternals Current { get; } =
        new(
            typeof(HubOptions).GetProperty("HubFilters", Private),
            typeof(HubConnectionContext).GetField("_user", Private),
            Type.GetType("Microsoft.AspNetCore.SignalR.Internal.HubFilterFactory, Microsoft.AspNetCore.SignalR.Core")
                ?.GetField("_filterType", Private)
        );

    /// <exception cref="InvalidOperationException">A member that guards access is missing, or has another type.</exception>
    public void Check(ILogger<SignalRInternals> logger)
    {
        if (Filters?.PropertyType.IsAssignableTo(typeof(IEnumerable<IHubFilter>)) != true)
            throw Missing("HubOptions.HubFilters", "clients could bypass the application's hub filters");
        if (User?.FieldType != typeof(ClaimsPrincipal))
            throw Missing("HubConnectionContext._user", "hub methods and filters would check the claims of an outdated token");
        if (FilterType?.FieldType != typeof(Type))
            Log.FilterTypeMissing(logger);
    }

    public IEnumerable<IHubFilter> FiltersOf(HubOptions options) => (IEnumerable<IHubFilter>?)Filters!.GetValue(options) ?? [];

    // A filter could replace the whole context instead, but SignalR then fails to find a method that has a HubMethodName attribute.
    public void SetUser(HubConnectionContext connection, ClaimsPrincipal user) => User!.SetValue(connection, user);

    /// <summary>SignalR wraps a filter that was added by type in a factory. Returns the factory's type if it cannot be unwrapped.</summary>
    public Type TypeOf(IHubFilter filter) =>
        filter.GetType() == FilterType?.DeclaringType && FilterType.GetValue(filter) is Type wrapped ? wrapped : filter.GetType();

    private static InvalidOperationException Missing(string member, string consequence) =>
        new(
            $"{nameof(PresenceHub)} cannot run on this version of ASP.NET Core, because SignalR's private member {member} has changed. "
                + $"Without it, {consequence}. Update PresenceTracker.SignalR, or use an earlier version of ASP.NET Core."
        );

    private static partial class Log
    {
        [LoggerMessage(
            3221,
            LogLevel.Warning,
            "SignalR's private member HubFilterFactory._filterType has changed, so every hub filter that was added by type is assumed "
                + "to intercept calls, and a connection's calls may run one at a time. Update PresenceTracker.SignalR"
        )]
        public static partial void FilterTypeMissing(ILogger logger);
    }
}
