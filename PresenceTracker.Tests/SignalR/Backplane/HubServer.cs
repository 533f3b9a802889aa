using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>One of several servers that host <see cref="EchoHub"/>.</summary>
internal sealed class HubServer : WebServer
{
    private HubServer(WebApplication app, CountingProtocol json)
        : base(app) => Json = json;

    /// <summary>The server's JSON protocol, which counts encoded messages.</summary>
    public CountingProtocol Json { get; }

    public IHubContext<EchoHub> Context => Services.GetRequiredService<IHubContext<EchoHub>>();

    public HubLifetimeManager<EchoHub> Connections => Services.GetRequiredService<HubLifetimeManager<EchoHub>>();

    /// <param name="seed">The server to join, or null for the first server.</param>
    /// <param name="add">Registers the backplane and any other hub services.</param>
    /// <param name="hocon">Additional node settings.</param>
    public static async Task<HubServer> StartAsync(HubServer? seed, Action<ISignalRServerBuilder> add, string hocon = "")
    {
        var builder = NewBuilder($"akka.loglevel = OFF\n{hocon}", seed);
        add(
            builder
                .Services.AddSignalR(options =>
                {
                    options.EnableDetailedErrors = true;
                    options.MaximumReceiveMessageSize = null;
                })
                .AddMessagePackProtocol()
        );
        var json = new CountingProtocol();
        builder.Services.AddSingleton<IHubProtocol>(json);
        var app = builder.Build();
        HubApp.SignInByQuery(app);

        // A client that does not read stays connected for as long as a test needs.
        app.MapHub<EchoHub>(EchoHub.Path, options => options.TransportSendTimeout = TimeSpan.FromMinutes(10));
        await app.StartAsync().InTime();
        var server = new HubServer(app, json);
        await server.Tracker.Ready.InTime();
        return server;
    }
}
