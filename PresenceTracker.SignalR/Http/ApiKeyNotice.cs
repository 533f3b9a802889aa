using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http;

/// <summary>Warns at startup if the HTTP API accepts writes without a key.</summary>
internal sealed partial class ApiKeyNotice(IOptions<PresenceApiOptions> options, ILogger<ApiKeyNotice> logger) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (options.Value.ApiKey is null)
        {
            NoKey();
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [LoggerMessage(
        4001,
        LogLevel.Warning,
        "PresenceApiOptions.ApiKey is not set: any caller that reaches the presence HTTP API can track and untrack any key, "
            + "unless the application restricts access"
    )]
    private partial void NoKey();
}
