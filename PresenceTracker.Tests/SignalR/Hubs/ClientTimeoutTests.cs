using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Warnings about SignalR timeouts that would disconnect healthy clients.</summary>
public sealed class ClientTimeoutTests
{
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.SignalR.Hubs");

    [Fact]
    public async Task A_short_client_timeout_and_a_long_keep_alive_interval_log_warnings()
    {
        await StartAndStopAsync(hub =>
            (hub.ClientTimeoutInterval, hub.KeepAliveInterval) = (TimeSpan.FromSeconds(29), TimeSpan.FromSeconds(16))
        );

        var (level, timeout) = await _log.NextAsync();
        Assert.Equal(LogLevel.Warning, level);
        Assert.StartsWith("ClientTimeoutInterval is 29 s. ", timeout, StringComparison.Ordinal);
        Assert.StartsWith("KeepAliveInterval is 16 s. ", (await _log.NextAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_default_timeouts_log_no_warning()
    {
        await StartAndStopAsync(_ => { });

        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(_log));
        loggers.CreateLogger("PresenceTracker.SignalR.Hubs.End").LogInformation("the end");
        Assert.Equal((LogLevel.Information, "the end"), await _log.NextAsync());
    }

    private async Task StartAndStopAsync(Action<HubOptions> configure)
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.Configure(configure).AddSingleton<ILoggerProvider>(_log)
        );
    }
}
