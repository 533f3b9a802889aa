using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>A web application whose request, queue consumer or timer writes a lease as a side effect, and expects no failure.</summary>
internal static class CheckoutProgram
{
    public const string Name = "checkout";

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromMinutes(1));
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    public static async Task<int> RunAsync(string writer, string[] arguments)
    {
        var builder = WebApplication.CreateSlimBuilder(arguments);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddSignalR().AddPresence();
        if (writer == "consumer")
            builder.Services.AddHostedService<Consumer>();
        if (writer == "timer")
            builder.Services.AddHostedService<Heartbeat>();

        await using var app = builder.Build();
        var tracker = app.Services.GetRequiredService<Tracker>();
        app.MapPost("/checkout", CheckOutAsync);
        await app.StartAsync();
        await tracker.Ready;
        Console.WriteLine($"{tracker.Nodes.Count} nodes at {app.Urls.Single()}");
        await app.WaitForShutdownAsync();
        return 0;

        async Task<IResult> CheckOutAsync(CancellationToken aborted)
        {
            Console.WriteLine("charging");

            // The payment lasts until 4 s into the shutdown.
            await tracker.Stopped;
            if (writer == "request")
                await WriteAsync(tracker, aborted);
            return Results.Ok();
        }
    }

    private static async Task WriteAsync(Tracker tracker, CancellationToken cancellationToken)
    {
        var isLate = !tracker.IsReady && tracker.Stopping.IsCancellationRequested;
        await tracker.TrackOrUpdateAsync("shop", "ann", Lease, new { status = "paid" }, cancellationToken: cancellationToken);
        if (isLate)
            Console.WriteLine("written after the withdrawal");
    }

    private sealed class Consumer(Tracker tracker) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var messages = new PeriodicTimer(Interval);
            while (await messages.WaitForNextTickAsync(stoppingToken))
            {
                try
                {
                    await WriteAsync(tracker, stoppingToken);
                }
                catch when (!stoppingToken.IsCancellationRequested)
                {
                    Console.WriteLine("dead letter");
                }
            }
        }
    }

    private sealed class Heartbeat(Tracker tracker) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var timer = new Timer(async _ => await WriteAsync(tracker, CancellationToken.None), null, Interval, Interval);
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
