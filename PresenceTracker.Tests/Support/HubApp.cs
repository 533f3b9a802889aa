using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>An application with the presence hub, the socket and the HTTP endpoints.</summary>
internal sealed class HubApp : WebServer
{
    public const int TopicsMax = 3;

    private HubApp(WebApplication app)
        : base(app) { }

    public HubPresence Presence => Services.GetRequiredService<HubPresence>();

    /// <summary>
    /// Starts the application on a test server, with a node that only other in-memory nodes can reach. Prefer it to
    /// <see cref="StartAsync"/>, unless the test is about sockets.
    /// </summary>
    public static Task<HubApp> StartInMemoryAsync(
        string hocon = "",
        HubApp? first = null,
        Action<IServiceCollection>? add = null,
        Action<WebApplication>? map = null,
        Action<PresenceHubOptions>? configure = null,
        IPresenceAuthorizer? authorizer = null,
        bool waitsUntilReady = true
    ) => StartAsync(hocon, first, url: null, add, map, configure, authorizer, waitsUntilReady);

    /// <summary>Starts the application on Kestrel, with a node that listens on a TCP port.</summary>
    /// <param name="hocon">The node's settings.</param>
    /// <param name="first">The server to use as a seed.</param>
    /// <param name="url">The URL to listen on.</param>
    /// <param name="add">Registers more services, after the default ones.</param>
    /// <param name="configure">Sets the hub options.</param>
    /// <param name="map">Adds middleware and endpoints.</param>
    /// <param name="authorizer">Replaces the default authorizer.</param>
    /// <param name="validatesServices">Whether the container checks scopes and dependencies, as it does in Development.</param>
    /// <param name="opensAccess">Whether to call <see cref="OpenAccess"/>.</param>
    public static async Task<HubApp> StartAsync(
        string hocon = "",
        HubApp? first = null,
        string? url = "http://127.0.0.1:0",
        Action<IServiceCollection>? add = null,
        Action<WebApplication>? map = null,
        Action<PresenceHubOptions>? configure = null,
        IPresenceAuthorizer? authorizer = null,
        bool waitsUntilReady = true,
        bool validatesServices = false,
        bool opensAccess = true
    )
    {
        var builder = NewBuilder("akka.loglevel = WARNING, akka.stdout-loglevel = WARNING\n" + hocon, first, url);
        builder
            .Services.AddSignalR()
            .AddPresence(options =>
            {
                options.TopicsMax = TopicsMax;
                options.OpenConnectionsTimeout = options.InspectionTimeout = Expect.WaitTimeout;
                configure?.Invoke(options);
            });
        if (opensAccess)
            OpenAccess(builder.Services);
        var api = new LazyPresenceApi();
        builder.Services.AddSingleton(api).AddSingleton<IStartupFilter>(api).AddPresenceApi();
        builder.Services.Configure<PresenceApiOptions>(options => options.AllowedQueryParameters.Add("user"));
        if (authorizer is not null)
            builder.Services.AddSingleton(authorizer);
        add?.Invoke(builder.Services);
        if (validatesServices)
            builder.Host.UseDefaultServiceProvider(container => container.ValidateOnBuild = container.ValidateScopes = true);
        var app = builder.Build();
        app.MapPresenceHub();

        // An application with its own provider of user IDs can serve only hubs.
        if (app.Services.GetRequiredService<IUserIdProvider>() is PresenceUserIdProvider)
        {
            app.MapPresenceSocket();
            api.MapTo(app);
        }

        map?.Invoke(app);
        await app.StartAsync().InTime();
        var started = new HubApp(app);
        if (waitsUntilReady)
            await started.Tracker.Ready.InTime();
        return started;
    }

    /// <summary>Opens all topics, status and backend routes, for tests that are not about access. <c>DefaultsApp</c> does not.</summary>
    public static void OpenAccess(IServiceCollection services) =>
        services
            .Configure<PresenceHubOptions>(options => options.AllowTopics("*", "room:*", "online", "realtime-private:*").AllowStatus())
            .Configure<PresenceApiOptions>(api => api.AllowBackendsWithoutKey = true);

    /// <summary>Lets the authorizer admit anonymous callers and any key. Pass this method as <c>configure</c>.</summary>
    public static void TrustAuthorizer(PresenceHubOptions options)
    {
        options.AllowAnonymous = true;
        options.AllowOtherKeys = true;
    }

    /// <summary>Replaces the clock for batching, which is not the application's. Pass the result as <c>add</c>.</summary>
    public static Action<IServiceCollection> BatchingClock(TimeProvider time) =>
        services => services.AddSingleton(TimeProvider.System).Configure<PresenceTrackerOptions>(options => options.WithSystemClock(time));

    /// <summary>Pass this method as <c>add</c>.</summary>
    public static void AllowHttpSearch(IServiceCollection services) =>
        services.Configure<PresenceApiOptions>(api => api.AllowSearch = true);

    /// <summary>Authenticates each request as the user in its <c>user</c> query parameter. Pass this method as <c>map</c>.</summary>
    public static void SignInByQuery(WebApplication app) =>
        app.Use(
            (context, next) =>
            {
                if (context.Request.Query["user"] is [{ } user])
                {
                    context.User = new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user)], "query"));
                }

                return next(context);
            }
        );
}
