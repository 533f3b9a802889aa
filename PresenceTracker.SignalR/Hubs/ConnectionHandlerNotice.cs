using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Hubs.Admission;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>Warns at startup if the application's connection handler competes with ours, because a hub can have only one.</summary>
internal sealed partial class ConnectionHandlerNotice(IServiceCollection services, ILogger<ConnectionHandlerNotice> logger) : IHostedService
{
    private static readonly Type Handler = typeof(HubConnectionHandler<>);
    private static readonly Type Ours = typeof(PresenceHubConnectionHandler<>);

    public static void AddTo(IServiceCollection services) =>
        services.AddHostedService(provider => new ConnectionHandlerNotice(
            services,
            provider.GetRequiredService<ILogger<ConnectionHandlerNotice>>()
        ));

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var generic = services.Where(service => !service.IsKeyedService && service.ServiceType.IsGenericType).ToList();
        var forAllHubs = generic.Where(service => service.ServiceType == Handler).Select(service => service.ImplementationType).ToList();
        if (forAllHubs.Except([Handler, Ours, typeof(GatedConnectionHandler<>)]).LastOrDefault() is { } own)
        {
            if (forAllHubs[^1] == Ours)
                LogReplaced(own);
            else
                LogReplacesOurs(own);
        }

        foreach (var service in generic.Where(service => service.ServiceType.GetGenericTypeDefinition() == Handler))
        {
            if (service.ServiceType.GenericTypeArguments is [var hub] && ServesPresence(hub))
                LogReplacesOurs(service.ImplementationType ?? service.ServiceType);
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private bool ServesPresence(Type hub) =>
        hub.IsAssignableTo(typeof(PresenceHub))
        || services.Select(service => service.ServiceType).Contains(typeof(UserTrackingFilter<>).MakeGenericType(hub));

    [LoggerMessage(
        3024,
        LogLevel.Warning,
        "AddPresence has replaced the connection handler {Handler}, which will not run. Move its code to an IHubFilter, or register it "
            + "as HubConnectionHandler<YourHub> for each hub that does not use presence"
    )]
    private partial void LogReplaced(Type handler);

    [LoggerMessage(
        3025,
        LogLevel.Warning,
        "The connection handler {Handler} replaces that of AddPresence, so its hubs cannot use presence. Move its code to an IHubFilter, "
            + "or register it only for hubs that do not use presence"
    )]
    private partial void LogReplacesOurs(Type handler);
}
