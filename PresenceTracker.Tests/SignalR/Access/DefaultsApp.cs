using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An application in Production that, unlike <see cref="HubApp"/>, has no access rule besides those of its test.</summary>
internal sealed class DefaultsApp : WebServer
{
    private DefaultsApp(WebApplication app)
        : base(app) { }

    public RecordingLoggerProvider Log => Services.GetRequiredService<RecordingLoggerProvider>();

    /// <param name="url">Null for a test server.</param>
    public static async Task<DefaultsApp> StartAsync(Action<WebApplicationBuilder> add, Action<WebApplication> map, string? url = null)
    {
        var builder = NewBuilder("akka.loglevel = WARNING, akka.stdout-loglevel = WARNING\n", first: null, url);
        var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Access");
        builder.Services.AddSingleton(log).AddSingleton<ILoggerProvider>(log);
        add(builder);

        // Otherwise a change to the builder's environment reaches only IWebHostEnvironment.
        builder.Services.AddSingleton<IHostEnvironment>(builder.Environment);
        var app = builder.Build();
        try
        {
            map(app);
            await app.StartAsync().InTime();
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }

        var started = new DefaultsApp(app);
        await started.Tracker.Ready.InTime();
        return started;
    }
}
