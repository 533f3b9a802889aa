using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>An application's own hub, whose clients know only the application's events.</summary>
internal sealed class UsersHub(HubPresence presence) : Hub
{
    public const string Path = "/hubs/users";

    /// <summary>A user that the hub's own code rejects.</summary>
    public const string Unwelcome = "unwelcome";

    /// <summary>A user that the hub's own code rejects by aborting the connection.</summary>
    public const string Aborted = "aborted";

    public static ISignalRServerBuilder AddTo(IServiceCollection services, Action<UserTrackingOptions>? configure = null) =>
        services
            .AddSignalR()
            .AddPresence<UsersHub>(options =>
            {
                options.OnUserList = (client, users) => client.SendAsync("list", string.Join(',', users));
                options.OnUserOnline = (client, user) => client.SendAsync("online", user);
                options.OnUserOffline = (client, user) => client.SendAsync("offline", user);
                configure?.Invoke(options);
            });

    public static void Map(WebApplication app)
    {
        HubApp.SignInByQuery(app);
        app.MapHub<UsersHub>(Path, options => options.TransportSendTimeout = TimeSpan.FromHours(1));
    }

    public override Task OnConnectedAsync()
    {
        if (Context.UserIdentifier == Aborted)
            Context.Abort();
        return Context.UserIdentifier == Unwelcome ? throw new HubException("Go away.") : Task.CompletedTask;
    }

    public Task Enter(string room, string status) => presence.TrackAsync(Context, room, key: null, new { status });

    public Task Exit(string room) => presence.LeaveAsync(Context, room);

    public Task Echo(string text) => Clients.Caller.SendAsync("echo", text);

    /// <summary>Echoes the text with a dummy second argument, because <see cref="RawHubSocket"/> expects two in each event.</summary>
    public Task Confirm(string text) => Clients.Caller.SendAsync("confirmed", text, true);
}

/// <summary>A client of <see cref="UsersHub"/> that records every event, including those of our own protocol.</summary>
internal sealed class UsersClient : IAsyncDisposable
{
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();

    private UsersClient(HubConnection connection)
    {
        Connection = connection;
        foreach (var name in new[] { "list", "online", "offline", "echo" })
        {
            connection.On<string>(name, text => _events.Writer.TryWrite($"{name} {text}"));
        }

        foreach (var name in new[] { HubEvent.State, HubEvent.Diff })
        {
            connection.On<string, object>(name, (topic, _) => _events.Writer.TryWrite($"{name} {topic}"));
        }

        connection.Closed += error => Task.FromResult(_events.Writer.TryWrite($"closed {error?.Message}"));
    }

    public HubConnection Connection { get; }

    /// <param name="user">Null for an anonymous client.</param>
    public static async Task<UsersClient> ConnectAsync(WebServer server, string? user)
    {
        var url = new Uri(server.Url, user is null ? UsersHub.Path : $"{UsersHub.Path}?user={user}");
        var client = new UsersClient(new HubConnectionBuilder().WithUrl(url).Build());
        await client.Connection.StartAsync().InTime();
        return client;
    }

    public Task<string> NextAsync() => _events.Reader.ReadAsync().AsTask().InTime();

    /// <summary>Asserts that exactly these events come next.</summary>
    public async Task ReceivesAsync(params string[] expected)
    {
        foreach (var next in expected)
            Assert.Equal(next, await NextAsync());
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();
}
