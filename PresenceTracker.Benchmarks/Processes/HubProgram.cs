using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>The entry point of a SignalR server process in the backplane benchmark.</summary>
internal static class HubProgram
{
    public const string Name = "hub";

    /// <summary>Selects our backplane. The next argument is an optional seed address.</summary>
    public const string Ours = "presence";

    /// <summary>Selects the Redis backplane. The next argument is the Redis port.</summary>
    public const string Redis = "redis";

    public static async Task RunAsync(string backplane, string? endpoint)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        var signalR = builder.Services.AddSignalR();
        if (backplane == Redis)
            signalR.AddStackExchangeRedis($"127.0.0.1:{endpoint}");
        if (backplane == Ours)
        {
            builder.Services.AddPresenceTracker(options =>
            {
                options.NodePort = 0;
                options.Hocon = "akka.loglevel = WARNING, akka.stdout-loglevel = OFF";
                if (endpoint is not null)
                    options.Seeds.Add(endpoint);
            });
            signalR.AddPresenceBackplane();
        }

        await using var app = builder.Build();
        app.MapHub<GroupHub>("/hub");
        await app.StartAsync();
        var node = "";
        if (backplane == Ours)
        {
            var tracker = app.Services.GetRequiredService<Tracker>();
            await tracker.Ready;
            node = tracker.Self.Address;
        }

        await Console.Out.WriteLineAsync($"{app.Urls.Single()}/hub {node}");
        await Console.In.ReadLineAsync();
    }

    /// <summary>Relays each message to the members of a group.</summary>
    internal sealed class GroupHub : Hub
    {
        public Task Join(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);

        public Task Say(string group, int sender, long sentAt, string text) => Clients.Group(group).SendAsync("said", sender, sentAt, text);
    }
}
