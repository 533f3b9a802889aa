using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection.Extensions;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Http.Routing;
using PresenceTracker.SignalR.Http.Streams;
using PresenceTracker.SignalR.Startup;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the services for the presence HTTP API.</summary>
public static class PresenceApiServiceCollectionExtensions
{
    /// <summary>
    /// Adds the services for <see cref="PresenceApiEndpoints.MapPresenceApi"/>. Also call <c>AddPresenceTracker</c> or
    /// <c>AddSignalR().AddPresence()</c>.
    /// </summary>
    /// <remarks>An invalid option throws <see cref="Options.OptionsValidationException"/> at startup.</remarks>
    public static IServiceCollection AddPresenceApi(this IServiceCollection services, Action<PresenceApiOptions>? configure = null)
    {
        services.AddProblemDetails();
        services.TryAddEnumerable(ServiceDescriptor.Transient<IStartupFilter, PathNamesStartupFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Transient<IStartupFilter, RouteConflictCheck>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<MatcherPolicy, PathNamesPolicy>());
        services.TryAddSingleton<EventStreamSlots>();
        SessionRegistry.AddTo(services);
        DrainService.AddTo(services);
        services.AddHostedService<RuntimeNotice>();
        ConnectionAuthentication.AddTo(services);
        TraceRedaction.AddTo(services);
        services
            .AddOptions<PresenceApiOptions>()
            .Configure(options => configure?.Invoke(options))
            // Keys read from secret files often end with a newline, which would never match a header.
            .PostConfigure(options => (options.ApiKey, options.PreviousApiKey) = (options.ApiKey?.Trim(), options.PreviousApiKey?.Trim()))
            .Validate(
                options => options.ApiKey is null || !string.IsNullOrWhiteSpace(options.ApiKey),
                $"{nameof(PresenceApiOptions.ApiKey)} must not be empty. Check that its secret is deployed"
            )
            .Validate(
                options => options.ApiKey is not null || string.IsNullOrEmpty(options.PreviousApiKey),
                $"{nameof(PresenceApiOptions.PreviousApiKey)} is set without {nameof(PresenceApiOptions.ApiKey)}. Set both, or remove it."
            )
            .Validate(options => options.EventStreamsMax >= 1, $"{nameof(PresenceApiOptions.EventStreamsMax)} must be at least 1")
            .ValidateOnStart();
        return services;
    }
}
