using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>The entry point of the baseline server process, which serves Phoenix frames over bare WebSockets.</summary>
internal static class BaselineSocketProgram
{
    public const string Name = "edge";

    /// <summary>The same path as the Host's socket.</summary>
    public const string Path = "/socket/websocket";

    public static async Task RunAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        await using var app = builder.Build();
        app.UseWebSockets();
        app.Map(Path, new BaselineSocketServer().ServeAsync);
        await app.StartAsync();
        await Console.Out.WriteLineAsync($"{app.Urls.Single()}{Path} ");
        await Console.In.ReadLineAsync();
    }
}
