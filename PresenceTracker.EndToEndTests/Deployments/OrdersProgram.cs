using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>A web application with default settings, whose requests save an order for 3 s and then publish it.</summary>
internal static class OrdersProgram
{
    public const string Name = "orders";
    public const string Topic = "orders";

    public static async Task<int> RunAsync(string[] arguments)
    {
        var builder = WebApplication.CreateSlimBuilder(arguments);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        if (builder.Configuration["Logs"] == "off")
            builder.Logging.ClearProviders();
        builder.Services.AddSignalR().AddPresence();
        if (builder.Configuration["AkkaHook"] is { } hook)
        {
            var hocon = $$"""
                akka.actor.provider = remote
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{builder.Configuration["Presence:NodePort"]}} }
                akka.coordinated-shutdown.run-by-clr-shutdown-hook = {{hook}}
                presence.seeds = ["{{builder.Configuration["Presence:Seeds"]}}"]
                """;
            builder.Services.AddAkka(PresenceTrackerOptions.SystemName, akka =>
                akka.AddHocon(hocon, HoconAddMode.Prepend).WithPresenceTracker()
            );
        }

        await using var app = builder.Build();
        app.MapHub<PresenceHub>("/hubs/presence");
        app.MapPost("/orders/{id}", SaveAsync);
        app.MapGet("/orders", StreamAsync);
        app.MapPost("/exit", () => Environment.Exit(0));
        await app.StartAsync();
        var tracker = app.Services.GetRequiredService<Tracker>();
        await tracker.Ready;
        Console.WriteLine($"node {tracker.Self.Address}");
        await app.WaitForShutdownAsync();
        return 0;
    }

    private static async Task StreamAsync(string? token, Tracker tracker, HttpContext context, IHostApplicationLifetime lifetime)
    {
        var aborted = context.RequestAborted;
        await using var orders = await tracker.SubscribeMessagesAsync(Topic, aborted);
        await context.Response.Body.FlushAsync(aborted);
        var end = token switch
        {
            "stopping" => lifetime.ApplicationStopping,
            "aborted" => aborted,
            _ => CancellationToken.None,
        };
        try
        {
            await foreach (var order in orders.Messages(end))
                await context.Response.WriteAsync(order.Name, aborted);
        }
        catch (Exception ended) when (ended is OperationCanceledException or TrackerStoppedException)
        {
            // The server is stopping.
        }
    }

    private static async Task SaveAsync(string id, Tracker tracker, HttpResponse response)
    {
        // The headers show the caller that the request has reached the application.
        await response.Body.FlushAsync();
        await Task.Delay(TimeSpan.FromSeconds(3));
        await tracker.PublishAsync(Topic, id, tracker.Count(Topic).Keys);
        await response.WriteAsync(id);
    }
}
