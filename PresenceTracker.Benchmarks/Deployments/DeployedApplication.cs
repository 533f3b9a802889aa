using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Benchmarks.Hubs;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>An application that follows the deployment guide, and whose authorizer takes as long as a slow database query.</summary>
internal static class DeployedApplication
{
    public const string Name = "deployed-application";

    /// <summary>Applies the settings of the deployment guide, except ReadyToRun.</summary>
    public static void ApplyRuntimeSettings(ProcessStartInfo start)
    {
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_GCGen0MaxBudget"] = "0x1000000";
        start.Environment[DotnetCommand.SpinLimit] = "0";
    }

    public static async Task RunAsync(string[] arguments)
    {
        var builder = WebApplication.CreateSlimBuilder(arguments);
        builder.Logging.AddSimpleConsole(console => console.SingleLine = true);
        builder.Logging.AddFilter("Microsoft", LogLevel.Critical).AddFilter("Akka", LogLevel.Error);
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = builder.Configuration.GetValue<int>("node-port");
            foreach (var seed in builder.Configuration["seeds"]?.Split(',') ?? [])
                options.Seeds.Add(seed);
        });
        builder.Services.AddSingleton<IPresenceAuthorizer, SlowAuthorizer>();
        builder.Services.AddSignalR().AddPresence(options => options.DrainTimeout = TimeSpan.FromSeconds(20));
        builder.Services.AddHealthChecks().AddPresenceTracker();
        var app = builder.Build();
        app.MapPresenceHub();
        app.MapPresenceSocket();
        app.MapHealthChecks("/health/ready");
        app.MapPost("/api/topics/{topic}/messages", (string topic, string name, Tracker tracker) => tracker.PublishAsync(topic, name, 0));
        await app.RunAsync();
    }
}
