using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection.Extensions;
using PresenceTracker.SignalR.Backplane;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Hubs.Admission;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a SignalR backplane, so that hubs can reach clients on every server.</summary>
public static class PresenceBackplaneExtensions
{
    /// <summary>
    /// Delivers messages from hubs and <see cref="IHubContext{THub}"/> to connections on all nodes, over the cluster's own connections.
    /// Redis is not required.
    /// </summary>
    /// <remarks>
    /// Adds a node that reads the <c>Presence</c> configuration section. To set options in code, call <c>AddPresenceTracker</c> before or
    /// after this method. The backplane works with or without <c>AddPresence</c>.
    /// </remarks>
    public static ISignalRServerBuilder AddPresenceBackplane(this ISignalRServerBuilder builder)
    {
        builder.Services.AddPresenceTrackerIfMissing();
        PresenceHubOptionsSetup.AddTo(builder.Services);
        HubAdmission.AddTo(builder.Services);
        builder.Services.TryAddSingleton<BackplaneBudget>();
        builder.Services.AddSingleton(typeof(HubLifetimeManager<>), typeof(BackplaneHubLifetimeManager<>));
        SecondBackplaneNotice.AddTo(builder.Services);
        HubAdmission.ReplaceDefaultHandler(builder.Services);
        return builder;
    }
}
