using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Access;

/// <summary>Warns at startup if clients can reach one of our endpoints and the application has no authorizer.</summary>
internal sealed partial class AuthorizerNotice(
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<AuthorizerNotice> logger
)
{
    private bool _isScheduled;

    /// <summary>Call it when an endpoint for clients is mapped.</summary>
    public static void EndpointMapped(IServiceProvider services) => services.GetService<AuthorizerNotice>()?.Schedule();

    // Waits for startup, because the authorizer may depend on the tracker, which must not start before the host.
    private void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, true))
            return;

        lifetime.ApplicationStarted.Register(() =>
        {
            if (!services.GetRequiredService<AccessPolicy>().HasAuthorizer)
                LogNoAuthorizer();
        });
    }

    [LoggerMessage(
        3004,
        LogLevel.Warning,
        "No IPresenceAuthorizer is registered: every client can read every topic and, if the application has no authentication, "
            + "join under any key"
    )]
    private partial void LogNoAuthorizer();
}
