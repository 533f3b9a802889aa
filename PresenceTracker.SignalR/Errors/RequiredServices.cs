using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Errors;

/// <summary>Reports a <c>Map</c> call without its <c>Add</c> call, which would otherwise fail later with an unrelated error.</summary>
internal static partial class RequiredServices
{
    /// <param name="registration">The call that registers <typeparamref name="TService"/>.</param>
    public static void Require<TService>(this IEndpointRouteBuilder endpoints, string registration, [CallerMemberName] string caller = "")
    {
        if (IsMissing<TService>(endpoints))
            throw new InvalidOperationException($"{caller} requires the presence services. Call {registration} first.");
    }

    /// <summary>For an endpoint whose missing service does not affect the application's other routes.</summary>
    public static void LogIfMissing<TService>(
        this IEndpointRouteBuilder endpoints,
        string registration,
        [CallerMemberName] string caller = ""
    )
    {
        if (IsMissing<TService>(endpoints))
            LogMissing(endpoints.ServiceProvider.GetRequiredService<ILogger<TService>>(), caller, registration);
    }

    // Resolving the service would start the tracker before the host. Some third-party containers cannot answer without that.
    private static bool IsMissing<TService>(IEndpointRouteBuilder endpoints) =>
        endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(TService)) == false;

    [LoggerMessage(
        3241,
        LogLevel.Error,
        "{Method} requires the presence services, so its clients cannot connect. Call {Registration} first"
    )]
    private static partial void LogMissing(ILogger logger, string method, string registration);
}
