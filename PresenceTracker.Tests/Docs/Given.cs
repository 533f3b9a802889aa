using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using PresenceTracker.Blazor;
using PresenceTracker.Handlers;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.Clients.Gateway;

namespace PresenceTracker.Tests.Docs;

/// <summary>The variables and types that the manual's snippets use without declaring them.</summary>
public abstract class Given
{
    internal static QuickStartApplication Application { get; set; } = null!;

    protected static WebApplicationBuilder builder => Application.Builder;

    protected static WebApplication app => Application.App;

    protected static IServiceCollection services => builder.Services;

    protected static IHostApplicationLifetime lifetime => app.Lifetime;

    protected static Tracker tracker { get; private set; } = null!;

    protected static CancellationToken stoppingToken => CancellationToken.None;

    protected static HubPresence presence { get; private set; } = null!;

    protected static PresenceHubClient client { get; private set; } = null!;

    protected static PresenceRoom room { get; private set; } = null!;

    protected static CircuitPresence circuit { get; private set; } = null!;

    protected static ActorSystem system { get; private set; } = null!;

    protected static IActorRef session { get; private set; } = null!;

    protected static Config config => system.Settings.Config;

    /// <summary>Initializes the variables with a real client, Blazor circuit and actor system.</summary>
    /// <returns>An object that cleans up when disposed. The caller still owns the server and the cluster.</returns>
    internal static async Task<IAsyncDisposable> StartAsync(HubApp server, ClusterOfOne cluster)
    {
        tracker = server.Tracker;
        presence = server.Presence;
        client = new PresenceHubClient(new HubConnectionBuilder().WithUrl(server.Hub).Build());
        room = new PresenceRoom(client, "room:1");
        await client.StartAsync();
        await room.JoinAsync("ann");
        var page = new BlazorPage(server.Services);
        await page.ConnectAsync();
        circuit = page.Presence;
        (system, session) = (cluster.System, cluster.System.ActorOf(Props.Empty));
        return new Cleanup(page);
    }

    public interface Database
    {
        Task InsertAsync(string id, DateTimeOffset? at, string topic, string key, KeyChange change, CancellationToken cancellationToken);

        Task EndAllAsync(DateTimeOffset before, CancellationToken cancellationToken);
    }

    private sealed class Cleanup(BlazorPage page) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await client.DisposeAsync();
            await page.DisposeAsync();
        }
    }
}
