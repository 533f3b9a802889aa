using Microsoft.AspNetCore.SignalR;
using PresenceTracker;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Admission;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Startup;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds presence to SignalR.</summary>
public static class PresenceSignalRServerBuilderExtensions
{
    /// <summary>
    /// Adds <see cref="HubPresence"/> and the services for <see cref="PresenceHub"/> and the Phoenix socket. Also adds a node that reads
    /// the <c>Presence</c> configuration section, unless you call <c>WithPresenceTracker</c> or have already registered a
    /// <see cref="Tracker"/>. To set the node's options in code, call <c>AddPresenceTracker</c>. Works with or without a backplane.
    /// </summary>
    /// <param name="configure">Overrides the values of the <c>Presence:Hub</c> configuration section.</param>
    /// <remarks>An invalid option throws <see cref="Options.OptionsValidationException"/> at startup.</remarks>
    public static ISignalRServerBuilder AddPresence(this ISignalRServerBuilder builder, Action<PresenceHubOptions>? configure = null)
    {
        builder.Services.AddOptions<PresenceHubOptions>().Configure(options => configure?.Invoke(options)).ValidateOnStart();
        builder.Services.AddPresenceTrackerIfMissing();
        AzureSignalRGuards.AddTo(builder.Services);
        PresenceCallFilter.AddTo(builder.Services);
        SessionRegistry.AddTo(builder.Services);
        HubAdmission.AddTo(builder.Services);
        ConnectionAuthentication.AddTo(builder.Services);
        builder.Services.AddHostedService<RuntimeNotice>();
        ScriptCaching.AddTo(builder.Services);
        TraceRedaction.AddTo(builder.Services);
        PresenceUserIdProvider.AddTo(builder.Services);
        builder.Services.AddHostedService<ClientTimeoutNotice>();
        builder.Services.AddSingleton<HubConnections>();
        builder.Services.AddSingleton(services => new HubPresence(services.GetRequiredService<HubConnections>()));
        builder.Services.AddSingleton(typeof(HubConnectionHandler<>), typeof(PresenceHubConnectionHandler<>));
        ConnectionHandlerNotice.AddTo(builder.Services);
        return builder;
    }
}
