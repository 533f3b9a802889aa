using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A web application with default options, whose own cache fills a part of its heap. It prints its URL.</summary>
internal static class CachingProgram
{
    public const string Name = "caching";

    public static async Task<int> RunAsync(int cachePercent, string[] arguments)
    {
        const int EntryBytes = 4_096;
        var entries = (int)(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes * cachePercent / 100 / EntryBytes);
        var cache = Enumerable.Range(0, entries).Select(_ => new byte[EntryBytes]).ToArray();

        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0", .. arguments]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSignalR().AddPresence().AddPresence<ChatHub>().AddPresenceBackplane();
        var app = builder.Build();
        app.Use(
            (context, next) =>
            {
                if (context.Request.Path.StartsWithSegments("/chat"))
                    context.User = new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], "test"));
                return next(context);
            }
        );
        app.MapPresenceHub();
        app.MapHub<ChatHub>("/chat");
        app.MapGet("/page", () => cache.Length);
        app.MapGet("/burst", async (IHubContext<ChatHub> chat) =>
        {
            var text = new string('x', 20_000);
            await Task.WhenAll(Enumerable.Range(0, 1_500).Select(_ => chat.Clients.All.SendAsync("said", text)));
        });
        await app.StartAsync();
        await app.Services.GetRequiredService<Tracker>().Ready;
        Console.WriteLine(app.Urls.Single());
        await app.WaitForShutdownAsync();
        return 0;
    }

    private sealed class ChatHub : Hub;
}
