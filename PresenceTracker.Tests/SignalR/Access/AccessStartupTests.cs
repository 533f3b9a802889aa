using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An application whose access rules are incomplete does not start, and its error has the line to add.</summary>
public sealed class AccessStartupTests : WebServerTest
{
    [Theory]
    [InlineData("hub")]
    [InlineData("derived hub")]
    [InlineData("socket")]
    [InlineData("broadcast")]
    public async Task A_client_endpoint_needs_topics_or_an_authorizer_that_decides_them(string endpoint)
    {
        await AssertFailsAsync("AllowTopics(", TestTokens.AddTo, endpoint);
        await AssertFailsAsync("AllowTopics(", services => TestTokens.AddTo(services.AddPresenceAuthorizer<NoTopicRule>()), endpoint);
        await AssertFailsAsync("AllowAnonymous = true", services => services.AddPresenceApi(api => api.ApiKey = "secret"), endpoint);

        await StartAsync(_ => { }, endpoint);
        await StartAsync(services => TestTokens.AddTo(services.AddPresenceAuthorizer<OpenAuthorizer>()), endpoint);
        await StartAsync(services => TestTokens.AddTo(services.Configure<PresenceHubOptions>(hub => hub.AllowTopics(Room))), endpoint);
    }

    [Theory]
    [InlineData("api")]
    [InlineData("page")]
    [InlineData("hub for backends")]
    public async Task A_backend_route_needs_a_key_outside_Development(string endpoint)
    {
        await AssertFailsAsync("api.ApiKey =", services => services.AddPresenceApi(api => api.ApiKey = null), endpoint);

        await StartAsync(services => TestTokens.AddTo(services.AddPresenceApi(api => api.ApiKey = "secret")), endpoint);
        await StartAsync(services => services.AddPresenceApi(api => api.AllowBackendsWithoutKey = true), endpoint);
        await StartAsync(services => services.AddPresenceApi(), endpoint, Environments.Development);
    }

    [Fact]
    public Task A_hub_for_backends_needs_a_key_in_an_application_without_the_HTTP_API() =>
        AssertFailsAsync("api.ApiKey =", _ => { }, "hub for backends");

    [Fact]
    public async Task The_suggested_topics_are_not_those_of_rooms()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(TestTokens.AddTo, "hub"));

        Assert.DoesNotContain(new HubRoomOptions<object>().TopicPrefix, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_named_policy_stands_in_for_the_key_but_being_authenticated_does_not()
    {
        await AssertFailsAsync("api.ApiKey =", Add, "api for users");
        var app = await StartAsync(Add, "api with a policy");
        var (user, backend) = (TestTokens.For("bob"), TestTokens.For("billing", role: "backend"));

        Assert.Equal(HttpStatusCode.Forbidden, (await app.Http.GetAsync($"/api/topics?access_token={user}")).StatusCode);
        await app.PutAsync(Room, "ann", query: $"?lease=1h&access_token={backend}");
        Assert.Contains("ann", await app.GetAsync(WebServer.PathOf(Room, $"presences?access_token={backend}")));
        await using var stream = await app.WatchAsync(Room, $"?access_token={backend}");
        await stream.NextAsync("presence_state");

        static void Add(IServiceCollection services)
        {
            TestTokens.AddTo(services.AddPresenceApi());
            services.AddAuthorizationBuilder().AddPolicy("backends", policy => policy.RequireRole("backend"));
        }
    }

    [Fact]
    public async Task In_Development_an_application_with_users_gives_anonymous_callers_no_backend_route()
    {
        var app = await StartAsync(services => TestTokens.AddTo(services.AddPresenceApi()), "api", Environments.Development);

        foreach (var path in (string[])["/api/topics", "/api/nodes", "/api/bans"])
            await Problem.AssertAsync(await app.Http.GetAsync(path), HttpStatusCode.Unauthorized);
        using var sent = await app.Http.PostAsync(WebServer.PathOf(Room, "messages?sender=ann"), new StringContent("1"));
        await Problem.AssertAsync(sent, HttpStatusCode.Unauthorized);
    }

    [Fact]
    public async Task A_user_id_provider_must_be_the_only_source_of_user_ids()
    {
        const string Remedy = "UseUserId(";
        await AssertFailsAsync(Remedy, Add, "socket");
        await AssertFailsAsync(Remedy, services => Add(services.AddPresenceApi(api => api.ApiKey = "secret")), "api");
        await AssertFailsAsync(Remedy, services => Add(services.AddServerSideBlazor().AddPresence().Services), "hub");
        await AssertFailsAsync(Remedy, services => Add(services.Configure<PresenceHubOptions>(hub => hub.UseUserId(_ => "ann"))), "hub");

        await StartAsync(Add, "hub");

        static void Add(IServiceCollection services) => services.AddSingleton<IUserIdProvider, ConnectionAsUser>();
    }

    [Fact]
    public Task A_route_that_asks_the_authorizer_itself_would_bypass_the_named_topics() =>
        AssertFailsAsync(
            "MayReadPresenceTopicAsync(",
            services => TestTokens.AddTo(services.Configure<PresenceHubOptions>(hub => hub.AllowTopics("user:{sub}"))),
            "own route with the authorizer"
        );

    private static void Map(WebApplication app, string endpoint) =>
        _ = endpoint switch
        {
            "hub" => app.MapPresenceHub(),
            "derived hub" => app.MapHub<DerivedHub>("/chat"),
            "socket" => app.MapPresenceSocket(),
            "broadcast" => app.MapPresenceBroadcast(),
            "api" => app.MapPresenceApi(),
            "api for users" => app.MapPresenceApi().RequireAuthorization(),
            "api with a policy" => app.MapPresenceApi().RequireAuthorization("backends"),
            "page" => app.MapPresencePage(),
            "own route with the authorizer" => app.MapGet("/history", (IPresenceAuthorizer rules) => $"{rules}"),
            "hub for backends" => (IEndpointConventionBuilder)app.MapPresenceHub().RequirePresenceApiKey(),
            _ => throw new ArgumentOutOfRangeException(nameof(endpoint)),
        };

    private async Task AssertFailsAsync(string remedy, Action<IServiceCollection> add, string endpoint)
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(add, endpoint));
        Assert.Contains(remedy, error.Message, StringComparison.Ordinal);
    }

    private async Task<DefaultsApp> StartAsync(Action<IServiceCollection> add, string endpoint, string environment = "Production") =>
        DisposeAfterTest(
            await DefaultsApp.StartAsync(
                builder =>
                {
                    builder.Environment.EnvironmentName = environment;
                    add(builder.Services.AddSignalR().AddPresence().Services);
                },
                app => Map(app, endpoint)
            )
        );

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence);

    private sealed class ConnectionAsUser : IUserIdProvider
    {
        public string GetUserId(HubConnectionContext connection) => connection.ConnectionId;
    }

    private sealed class NoTopicRule : StandardPresenceAuthorizer
    {
        public override ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(true);
    }
}
