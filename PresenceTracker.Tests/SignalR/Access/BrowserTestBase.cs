using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The ways in which a page can connect.</summary>
public enum Tab
{
    Hub,
    HubByPolling,
    HubByEventStream,
    HubByMapHub,
    OwnHub,
    OwnHubByPolling,
    Room,
    Socket,
    SocketByPolling,
    EventStream,
    Circuit,
}

/// <summary>Servers with every endpoint and a plain cookie sign-in, which calls nothing of ours. A tab keeps its first cookie.</summary>
public abstract class BrowserTestBase : WebServerTest
{
    private protected static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(20);

    private readonly EphemeralDataProtectionProvider _keys = new();

    public static TheoryData<Tab> Tabs => [.. Enum.GetValues<Tab>()];

    private protected FakeTimeProvider Time { get; } = TestTokens.NewClock();

    private protected static async Task<HttpResponseMessage> SendAsync(
        HubApp app,
        string methodAndPath,
        string? cookie,
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(new(methodAndPath.Split(' ')[0]), methodAndPath.Split(' ')[1]);
        foreach (var (name, value) in cookie is null ? headers : [.. headers, ("Cookie", cookie)])
            request.Headers.TryAddWithoutValidation(name, value);
        return await app.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();
    }

    private protected static string CookieOf(HttpResponseMessage response) =>
        response.Headers.GetValues("Set-Cookie").Single().Split(';')[0];

    /// <param name="cookie">The cookie that the browser already has.</param>
    private protected static async Task<string> SignInAsync(HubApp app, string user = "ann", string? cookie = null) =>
        CookieOf(await SendAsync(app, $"POST /in?user={user}", cookie));

    private protected static async Task SignOutAsync(HubApp app, string cookie) =>
        (await SendAsync(app, "POST /out", cookie)).EnsureSuccessStatusCode();

    private protected async Task<HubApp> StartAsync(
        HubApp? first = null,
        Action<IServiceCollection>? add = null,
        Action<WebApplication>? map = null
    )
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync("presence.leave-grace = 0 s", first, Add, Map));
        await Expect.UntilAsync(() => first is null || first.Tracker.Nodes.Count == 2, "the nodes to join");
        return app;

        void Add(IServiceCollection services)
        {
            services.AddSingleton<TimeProvider>(Time).AddSingleton(new ConcurrentBag<BlazorPage>());
            services
                .AddAuthentication("Cookies")
                .AddCookie(cookie => (cookie.DataProtectionProvider, cookie.ExpireTimeSpan) = (_keys, Lifetime));
            UsersHub.AddTo(services).AddPresenceRooms<RoomsHub, Guest>(rooms => rooms.TopicPrefix = "guests:");
            services.AddServerSideBlazor().AddPresence();
            add?.Invoke(services);
        }

        void Map(WebApplication web)
        {
            map?.Invoke(web);
            web.MapHub<PresenceHub>("/mapped");
            web.MapHub<UsersHub>("/own");
            web.MapHub<RoomsHub>("/rooms");
            web.MapHub<CircuitHub>("/circuit");
            web.MapPresenceBroadcast();
            web.MapPost("/in", (HttpContext context, string user) =>
                context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, user)], "password")))
            );
            web.MapPost("/out", context => context.SignOutAsync());
            web.MapGet("/page", () => "");
        }
    }

    private protected async Task<HubConnection> ConnectAsync(
        HubApp app,
        string path,
        string cookie,
        HttpTransportType transport = HttpTransportType.WebSockets,
        string? origin = null
    )
    {
        var builder = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(app.Url, path), transport, http =>
            {
                http.Headers["Cookie"] = cookie;
                if (origin is not null)
                    http.Headers["Origin"] = origin;
            });
        var connection = DisposeAfterTest(builder.Build());
        await connection.StartAsync().InTime();
        return connection;
    }

    /// <summary>Opens a tab of Ann that joins or watches the topic.</summary>
    /// <returns>Whether the tab still has access.</returns>
    private protected async Task<Func<bool>> OpenAsync(HubApp app, Tab tab, string cookie, string topic)
    {
        if (tab == Tab.EventStream)
        {
            var stream = (await SendAsync(app, $"GET {WebServer.PathOf(topic, "events")}", cookie)).EnsureSuccessStatusCode();
            var reading = stream.Content.CopyToAsync(Stream.Null);
            return () => !reading.IsCompleted;
        }

        var join = $$"""["1","1","{{topic}}","phx_join",{"key":"ann"}]""";
        await (
            tab switch
            {
                Tab.Hub => CallAsync("/hubs/presence", HttpTransportType.WebSockets, "Join", topic, null, null),
                Tab.HubByPolling => CallAsync("/hubs/presence", HttpTransportType.LongPolling, "Join", topic, null, null),
                Tab.HubByEventStream => CallAsync("/hubs/presence", HttpTransportType.ServerSentEvents, "Join", topic, null, null),
                Tab.HubByMapHub => CallAsync("/mapped", HttpTransportType.WebSockets, "Join", topic, null, null),
                Tab.OwnHub => CallAsync("/own", HttpTransportType.WebSockets, "Enter", topic, "here"),
                Tab.OwnHubByPolling => CallAsync("/own", HttpTransportType.LongPolling, "Enter", topic, "here"),
                Tab.Room => CallAsync("/rooms", HttpTransportType.WebSockets, "Enter", topic),
                Tab.Circuit => CallAsync("/circuit", HttpTransportType.WebSockets, "Open", topic),
                Tab.Socket => JoinBySocketAsync(),
                _ => JoinByPollingAsync(),
            }
        ).InTime();
        await Expect.UntilAsync(IsListed, "the tab to be listed");
        return IsListed;

        // A room's topic has a prefix.
        bool IsListed() => app.Tracker.TopicsOf("ann").Any(listed => listed.EndsWith(topic, StringComparison.Ordinal));

        async Task CallAsync(string path, HttpTransportType transport, string method, params object?[] arguments) =>
            await (await ConnectAsync(app, path, cookie, transport)).InvokeCoreAsync(method, arguments);

        async Task JoinBySocketAsync()
        {
            var url = SocketClient.UrlOf(app.Url, "?vsn=2.0.0");
            var socket = await InMemoryServers.ConnectAsync(url, [], new() { ["Cookie"] = cookie }, default);
            var client = DisposeAfterTest(new SocketClient(socket));
            await client.SendAsync(join);

            // The server waits for the close handshake, and the test's clock would never end that wait.
            _ = Task.Run(async () =>
            {
                while (await client.ReadAsync() is not null) { }
                await client.CloseAsync();
            });
        }

        async Task JoinByPollingAsync()
        {
            var opened = await SendAsync(app, "GET /socket/longpoll?vsn=2.0.0", cookie);
            var token = JsonNode.Parse(await opened.Content.ReadAsStringAsync())!["token"];
            using var frame = new StringContent(join);
            (await app.Http.PostAsync($"/socket/longpoll?token={token}", frame)).EnsureSuccessStatusCode();
        }
    }

    private sealed record Guest(string Name);

    private sealed class RoomsHub(HubRooms<Guest> rooms) : Hub
    {
        public Task Enter(string room) => rooms.EnterAsync(Context, room, new Guest("Ann"));
    }

    /// <summary>Runs a page in a hub call, as Blazor's hub does.</summary>
    private sealed class CircuitHub(IServiceProvider services, ConcurrentBag<BlazorPage> pages) : Hub
    {
        public async Task Open(string topic)
        {
            var page = new BlazorPage(services, Context.UserIdentifier);
            pages.Add(page);
            await page.ConnectAsync();
            await page.Presence.JoinAsync(topic);
        }
    }
}
