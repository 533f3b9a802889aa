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
    /// <para>Adds a node that reads the <c>Presence</c> configuration section. To set options in code, call <c>AddPresenceTracker</c>
    /// before or after this method. The backplane works with or without <c>AddPresence</c>.</para>
    /// <para>An awaited send waits while every recipient on this server has a backlog, and one of them reads at least 1 MiB per second. A
    /// backlog is a queue that is half full, or holds an eighth of <c>NodeQueueBytesMax</c>. While the memory for copies of messages over
    /// 64 KiB is used up, one backlog can be enough.</para>
    /// <para>A send to one connection of this server waits until the message is written. Canceling it ends only the wait. Group changes
    /// ignore their cancellation token, as in Microsoft's backplanes.</para>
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

    /// <summary>Gives one hub our backplane, unless the application registers any backplane, before or after this call.</summary>
    internal static void AddUnlessAnother<THub>(IServiceCollection services)
        where THub : Hub
    {
        services.TryAddSingleton<BackplaneBudget>();

        // A registration for one hub wins against those for all hubs, so create whichever of those is the last.
        services.TryAddSingleton(provider =>
        {
            var last = services.Last(service => !service.IsKeyedService && service.ServiceType == typeof(HubLifetimeManager<>));
            var type =
                last.ImplementationType == typeof(DefaultHubLifetimeManager<>)
                    ? typeof(BackplaneHubLifetimeManager<>)
                    : last.ImplementationType!;
            return (HubLifetimeManager<THub>)ActivatorUtilities.CreateInstance(provider, type.MakeGenericType(typeof(THub)));
        });
    }
}
