using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Times the first sorted page of a large topic in a new process.</summary>
internal static class FirstPageProgram
{
    public const string Name = "first-page";
    public const int Keys = 1_000_000;

    public static async Task<Result> StartAsync()
    {
        var start = DotnetCommand.Of([typeof(FirstPageProgram).Assembly.Location, Name], core: null);
        start.Environment[DotnetCommand.InvariantGlobalization] = "0";
        using var process = Process.Start(start)!;
        return JsonSerializer.Deserialize<Result>(await process.StandardOutput.ReadToEndAsync())!;
    }

    public static async Task RunAsync()
    {
        await using var app = await StartNodeAsync();
        var tracker = app.Services.GetRequiredService<Tracker>();
        await NamedMembers.TrackAsync(tracker, "room", Keys);

        var (heap, since) = (Heap.Bytes(), Stopwatch.StartNew());
        var page = await tracker.ReadViewAsync(ViewQuery.ForPage("room", offset: 0, limit: 50, sortBy: "name"));
        Console.WriteLine(JsonSerializer.Serialize(new Result(since.Elapsed.TotalSeconds, (Heap.Bytes() - heap) / page.Total!.Value)));
    }

    private static async Task<WebApplication> StartNodeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddPresenceTracker(options => (options.NodePort, options.Hocon) = (0, "akka.stdout-loglevel = OFF"));
        var app = builder.Build();
        await app.StartAsync();
        return app;
    }

    internal sealed record Result(double Seconds, long BytesPerKey);
}
