using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Errors;

/// <summary>Reports a <c>Map</c> call without its <c>Add</c> call, which would otherwise fail later with an unrelated error.</summary>
internal static class RequiredServices
{
    /// <param name="registration">The call that registers <typeparamref name="TService"/>.</param>
    public static void Require<TService>(this IEndpointRouteBuilder endpoints, string registration, [CallerMemberName] string caller = "")
    {
        // Resolving the service would start the tracker before the host. Some third-party containers cannot answer without that.
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(TService)) == false)
            throw new InvalidOperationException($"{caller} requires the presence services. Call {registration} first.");
    }
}
