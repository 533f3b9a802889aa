using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using PresenceTracker.Configuration;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Configuration;

/// <summary>Applies the <c>Presence:Hub</c> configuration section to the options.</summary>
internal sealed class PresenceHubOptionsSetup(HubSection section) : IConfigureOptions<PresenceHubOptions>
{
    /// <summary>Registers the options with their configuration and validation. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ImplementationType == typeof(PresenceHubOptionsSetup)))
            return;

        // First, so that the application's code wins wherever it is registered.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<PresenceHubOptions>, PresenceHubOptionsSetup>());
        services.TryAddSingleton<HubSection>();
        services.AddSingleton<IValidateOptions<PresenceHubOptions>, PresenceHubOptionsValidator>();
        services.AddOptions<PresenceHubOptions>().ValidateOnStart();
    }

    public void Configure(PresenceHubOptions options)
    {
        if (section.ApplyTo(options) is { Count: > 0 } errors)
            throw new OptionsValidationException(Options.DefaultName, typeof(PresenceHubOptions), errors.Select(error => $"{error}"));
    }
}
