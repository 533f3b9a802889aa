using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Cookies;

namespace PresenceTracker.SignalR.Startup;

/// <summary>Logs at startup what the endpoints need but the runtime lacks. An application may not use those parts, so it starts.</summary>
internal sealed partial class RuntimeNotice(ILogger<RuntimeNotice> logger) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (!JsonSerializer.IsReflectionEnabledByDefault)
            LogNoJsonReflection();
        if (!CookieRenewal.IsSupported)
            LogCookieFieldsMissing();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [LoggerMessage(
        3223,
        LogLevel.Warning,
        "The private fields of CookieAuthenticationHandler have changed, so presence clients renew sliding cookies when they reconnect. "
            + "Update PresenceTracker.SignalR"
    )]
    private partial void LogCookieFieldsMissing();

    [LoggerMessage(
        3224,
        LogLevel.Error,
        "The presence hub and HTTP API need reflection-based JSON, which PublishAot, PublishTrimmed or "
            + "JsonSerializerIsReflectionEnabledByDefault has turned off. Remove that setting from the project. "
            + "In a file-based app, add the line '#:property PublishAot=false'"
    )]
    private partial void LogNoJsonReflection();
}
