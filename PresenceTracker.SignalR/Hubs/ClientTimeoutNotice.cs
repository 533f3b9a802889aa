using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>
/// Warns at startup if the hub's timeouts would disconnect a client with default settings after one late ping, which makes users flap
/// between online and offline.
/// </summary>
internal sealed partial class ClientTimeoutNotice(
    IOptions<HubOptions> globalOptions,
    IOptions<HubOptions<PresenceHub>> hubOptions,
    ILogger<ClientTimeoutNotice> logger
) : IHostedService
{
    // By default, SignalR clients ping every 15 s, and disconnect if the server is silent for 30 s.
    private static readonly TimeSpan ClientInterval = TimeSpan.FromSeconds(15);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var (own, global) = (hubOptions.Value, globalOptions.Value);
        if ((own.ClientTimeoutInterval ?? global.ClientTimeoutInterval) is { } timeout && timeout < 2 * ClientInterval)
        {
            ShortTimeout(timeout.TotalSeconds);
        }

        if ((own.KeepAliveInterval ?? global.KeepAliveInterval) is { } interval && interval > ClientInterval)
        {
            LongInterval(interval.TotalSeconds);
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [LoggerMessage(
        3006,
        LogLevel.Warning,
        "ClientTimeoutInterval is {Seconds} s. Set the clients' KeepAliveInterval (15 s by default) to at most half of it, "
            + "or they are disconnected repeatedly"
    )]
    private partial void ShortTimeout(double seconds);

    [LoggerMessage(
        3007,
        LogLevel.Warning,
        "KeepAliveInterval is {Seconds} s. Set the clients' ServerTimeout (30 s by default) to at least twice that, "
            + "or they are disconnected repeatedly"
    )]
    private partial void LongInterval(double seconds);
}
