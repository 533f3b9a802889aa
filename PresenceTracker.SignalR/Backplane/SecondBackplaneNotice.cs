using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>Warns at startup if the application has registered another backplane too, because SignalR uses only the last.</summary>
internal sealed partial class SecondBackplaneNotice(IServiceCollection services, ILogger<SecondBackplaneNotice> logger) : IHostedService
{
    public static void AddTo(IServiceCollection services) =>
        services.AddHostedService(provider => new SecondBackplaneNotice(
            services,
            provider.GetRequiredService<ILogger<SecondBackplaneNotice>>()
        ));

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var managers = services
            .Where(service => !service.IsKeyedService && service.ServiceType == typeof(HubLifetimeManager<>))
            .Select(service => service.ImplementationType)
            .ToList();
        var used = managers.LastOrDefault();
        foreach (var replaced in managers.Except([used, typeof(DefaultHubLifetimeManager<>)]))
            LogReplaced(used, replaced);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [LoggerMessage(
        1104,
        LogLevel.Warning,
        "The SignalR backplane {Used} replaces {Replaced}, so messages from servers that use the latter do not arrive. Register only one"
    )]
    private partial void LogReplaced(Type? used, Type? replaced);
}
