using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>Warns at startup if a user can have one ID on hubs and another on the other endpoints.</summary>
internal sealed partial class UserIdNotice(IServiceProvider services, IOptions<PresenceHubOptions> options, ILogger<UserIdNotice> logger)
    : IHostedService
{
    /// <summary>Call it when an endpoint other than a hub is mapped.</summary>
    public static void EndpointMapped(IServiceProvider services) =>
        services.GetRequiredService<IOptions<Endpoints>>().Value.HasOtherThanHubs = true;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        // A Startup class maps its endpoints after the hosted services have started.
        services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(Check);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void Check()
    {
        var hasSecondSource = options.Value.HasUserIdSelector || services.GetRequiredService<IOptions<Endpoints>>().Value.HasOtherThanHubs;
        if (hasSecondSource && services.GetService<IUserIdProvider>() is { } provider and not PresenceUserIdProvider)
            LogUserIdsCanDiffer(provider.GetType().Name);
    }

    [LoggerMessage(
        3240,
        LogLevel.Warning,
        "The IUserIdProvider {Provider} applies only to hubs, so a user can have another ID on sockets, HTTP and Blazor, where bans and "
            + "kicks then miss them. Remove the provider, and call UseUserId on the options of AddPresence instead"
    )]
    private partial void LogUserIdsCanDiffer(string provider);

    internal sealed class Endpoints
    {
        public bool HasOtherThanHubs { get; set; }
    }
}
