using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.Blazor;
using PresenceTracker.Handlers;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.Clients;

namespace PresenceTracker.Tests.Docs;

/// <summary>The variables and types that the manual's snippets use without declaring them.</summary>
public abstract class Given
{
    protected static WebApplicationBuilder builder { get; private set; } = null!;

    protected static WebApplication app { get; private set; } = null!;

    protected static IServiceCollection services => builder.Services;

    protected static Tracker tracker { get; private set; } = null!;

    protected static HubPresence presence { get; private set; } = null!;

    protected static PresenceHubClient client { get; private set; } = null!;

    protected static PresenceRoom room { get; private set; } = null!;

    protected static CircuitPresence circuit { get; private set; } = null!;

    protected static ActorSystem system { get; private set; } = null!;

    protected static IActorRef session { get; private set; } = null!;

    protected static Config config => system.Settings.Config;

    /// <summary>Initializes the variables with a real client, Blazor circuit, application builder and actor system.</summary>
    /// <returns>
    /// An object that, when disposed, checks that the snippets' application builds and then cleans up. The caller still owns the server and
    /// the cluster.
    /// </returns>
    internal static async Task<IAsyncDisposable> StartAsync(HubApp server, ClusterOfOne cluster)
    {
        builder = WebApplication.CreateBuilder();
        var mapped = WebApplication.CreateBuilder();
        mapped.Services.AddSignalR().AddPresence();
        mapped.Services.AddPresenceApi().AddHealthChecks();
        app = mapped.Build();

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

    public sealed record User(string Id, string Name);

    public abstract class Users
    {
        public abstract Task<IReadOnlyList<User>> FindAsync(IEnumerable<string> ids, CancellationToken cancellationToken);
    }

    public abstract class Database
    {
        public abstract Task InsertAsync(
            string id,
            DateTimeOffset? at,
            string topic,
            string key,
            KeyChange change,
            CancellationToken cancellationToken
        );

        public abstract Task EndAllAsync(DateTimeOffset before, CancellationToken cancellationToken);
    }

    private sealed class Cleanup(BlazorPage page) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            Assert.NotEmpty(((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints));
            await app.DisposeAsync();
            await builder.Build().DisposeAsync();
            await client.DisposeAsync();
            await page.DisposeAsync();
        }
    }
}
