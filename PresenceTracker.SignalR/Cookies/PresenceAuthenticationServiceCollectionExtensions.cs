using PresenceTracker.SignalR.Cookies;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Controls how presence uses the application's authentication.</summary>
public static class PresenceAuthenticationServiceCollectionExtensions
{
    /// <summary>
    /// Stops presence from registering or wrapping <c>IAuthenticationService</c>. Clients are still authenticated, but their reconnects and
    /// polls then renew a sliding cookie, and can be redirected to the sign-in page. A sign-out ends connections only if you call
    /// <c>SignOutOfPresenceAsync</c>.
    /// </summary>
    /// <remarks>Call it before or after <c>AddPresence</c>, but before you register that service with a <c>TryAdd</c> method.</remarks>
    public static IServiceCollection DisablePresenceAuthenticationWrapper(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        ConnectionAuthentication.RemoveFrom(services);
        return services;
    }
}
