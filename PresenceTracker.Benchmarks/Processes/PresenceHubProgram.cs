using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>An ASP.NET Core application with a presence hub, built either on the tracker or on Redis.</summary>
internal static class PresenceHubProgram
{
    public const string Name = "presence-hub";

    private const string Path = "/hub";

    /// <param name="kind"><see cref="HubProgram.Ours"/> or <see cref="HubProgram.Redis"/>.</param>
    /// <param name="endpoint">The node to join, or the port of Redis.</param>
    public static async Task RunAsync(string kind, string? endpoint)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        await (kind == HubProgram.Redis ? RunOnRedisAsync(builder, endpoint!) : RunOnTrackerAsync(builder, endpoint));
    }

    private static async Task RunOnTrackerAsync(WebApplicationBuilder builder, string? seed)
    {
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            options.Hocon = "akka.loglevel = WARNING, akka.stdout-loglevel = OFF";
            if (seed is not null)
                options.Seeds.Add(seed);
        });
        builder.Services.AddSignalR().AddPresence();
        await using var app = builder.Build();
        app.MapPresenceHub(Path);
        await app.StartAsync();
        var tracker = app.Services.GetRequiredService<Tracker>();
        await tracker.Ready;
        await ServeAsync(app, tracker.Self.Address);
    }

    private static async Task RunOnRedisAsync(WebApplicationBuilder builder, string port)
    {
        // The backplane shares this connection, so a write and the message that announces it are pipelined and stay in order.
        IConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port}");
        builder.Services.AddSingleton(redis).AddSingleton<RedisPresences>();
        builder.Services.AddHostedService(services => services.GetRequiredService<RedisPresences>());
        builder.Services.AddSignalR().AddStackExchangeRedis(options => options.ConnectionFactory = _ => Task.FromResult(redis));
        await using var app = builder.Build();
        app.MapHub<RedisPresenceHub>(Path);
        await app.StartAsync();
        await ServeAsync(app, node: "");
    }

    private static async Task ServeAsync(WebApplication app, string node)
    {
        await Console.Out.WriteLineAsync($"{app.Urls.Single()}{Path} {node}");
        await Console.In.ReadLineAsync();
    }
}
