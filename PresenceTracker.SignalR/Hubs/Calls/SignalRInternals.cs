using System.Reflection;
using System.Security.Claims;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// Every private member of SignalR that this package uses. A member is null if this version of ASP.NET Core does not have it. Only a
/// <see cref="PresenceHub"/> needs them, so <see cref="Check"/> runs when one is mapped.
/// </summary>
/// <param name="Filters">The filters of a hub. A rule for a basic method must also guard the methods that give the same access.</param>
/// <param name="User">The field behind <c>Context.User</c>, which must have the claims of the latest token.</param>
/// <param name="FilterType">The type of a filter that was added by type. It shows whether the filter intercepts calls.</param>
internal sealed partial record SignalRInternals(PropertyInfo? Filters, FieldInfo? User, FieldInfo? FilterType)
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    public static SignalRInternals Current { get; } =
        new(
            typeof(HubOptions).GetProperty("HubFilters", Private),
            FindField("DefaultHubCallerContext", "_user"),
            FindField("HubFilterFactory", "_filterType")
        );

    public bool CanSetUser => User?.FieldType == typeof(ClaimsPrincipal);

    /// <exception cref="InvalidOperationException">The filters cannot be read. No fallback would be safe.</exception>
    public void Check(ILogger<SignalRInternals> logger)
    {
        if (Filters?.PropertyType.IsAssignableTo(typeof(IEnumerable<IHubFilter>)) != true)
        {
            throw new InvalidOperationException(
                $"{nameof(PresenceHub)} cannot run on this version of ASP.NET Core, because SignalR's private member "
                    + "HubOptions.HubFilters has changed. Without it, clients could bypass the application's hub filters. "
                    + "Update PresenceTracker.SignalR, or use an earlier version of ASP.NET Core."
            );
        }

        if (!CanSetUser)
            Log.UserMissing(logger);
        if (FilterType?.FieldType != typeof(Type))
            Log.FilterTypeMissing(logger);
    }

    public IEnumerable<IHubFilter> FiltersOf(HubOptions options) => (IEnumerable<IHubFilter>?)Filters!.GetValue(options) ?? [];

    // A filter could replace the whole context instead, but SignalR then fails to find a method that has a HubMethodName attribute.
    public bool TrySetUser(HubCallerContext call, ClaimsPrincipal user)
    {
        if (CanSetUser && User!.DeclaringType!.IsInstanceOfType(call))
            User.SetValue(call, user);

        // A later SignalR could keep the field, but read the user elsewhere.
        return call.User == user;
    }

    /// <summary>SignalR wraps a filter that was added by type in a factory. Returns the factory's type if it cannot be unwrapped.</summary>
    public Type TypeOf(IHubFilter filter) =>
        filter.GetType() == FilterType?.DeclaringType && FilterType.GetValue(filter) is Type wrapped ? wrapped : filter.GetType();

    private static FieldInfo? FindField(string internalType, string name) =>
        typeof(Hub).Assembly.GetType($"Microsoft.AspNetCore.SignalR.Internal.{internalType}")?.GetField(name, Private);

    private static partial class Log
    {
        [LoggerMessage(
            3221,
            LogLevel.Warning,
            "SignalR's private member HubFilterFactory._filterType has changed, so every hub filter that was added by type is assumed "
                + "to intercept calls, and a connection's calls may run one at a time. Update PresenceTracker.SignalR"
        )]
        public static partial void FilterTypeMissing(ILogger logger);

        [LoggerMessage(
            3222,
            LogLevel.Warning,
            "SignalR's private field behind Context.User has changed, so hub clients must reconnect to renew a token, even with "
                + "RenewTokensInPlace. Update PresenceTracker.SignalR"
        )]
        public static partial void UserMissing(ILogger logger);
    }
}
