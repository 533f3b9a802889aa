using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The hub with the SDK of Azure SignalR Service, which replaces the negotiate endpoint and the transport.</summary>
public sealed class AzureSignalRTests : WebServerTest
{
    private const string WithKey = "?apikey=secret";

    private readonly MockSignalRService _service = new();
    private readonly FakeTimeProvider _time = TestTokens.NewClock();

    public override Task InitializeAsync() => DisposeAfterTest(_service).StartAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_client_with_the_API_key_connects(bool isRequiredByGroup)
    {
        var app = Build();
        if (isRequiredByGroup)
            app.MapGroup("/hubs").RequirePresenceApiKey().MapHub<PresenceHub>("/presence");
        else
            app.MapPresenceHub().RequirePresenceApiKey();
        var hub = await StartAsync(app);

        await AssertUnauthorizedAsync(hub);
        await AssertUnauthorizedAsync(new Uri(hub, "?apikey=wrong"));
        var client = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(hub, $"{WithKey}&access_token={TestTokens.For("ann")}")));
        Assert.Equal(["ann"], (await client.JoinAndReadStateAsync(Room, "ann")).Keys);
    }

    [Fact]
    public async Task Clients_receive_diffs_and_a_ban_disconnects_its_user()
    {
        var app = Build(Room);
        app.MapPresenceHub();
        var hub = await StartAsync(app);
        var ann = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(hub, $"?access_token={TestTokens.For("ann")}")));
        var bob = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(hub, $"?access_token={TestTokens.For("bob")}")));
        await ann.JoinAndReadStateAsync(Room, "ann");
        await bob.AssertRejectedAsync("Forbidden", "Join", Room, "ann", null);
        await bob.JoinAndReadStateAsync(Room, "bob");
        Assert.Equal(["bob"], (await ann.NextDiffAsync()).Joins);

        await app.Services.GetRequiredService<Tracker>().BanAsync("bob", TimeSpan.FromHours(1), "spam");

        Assert.Equal(["bob"], (await ann.NextDiffAsync()).Leaves);
        await bob.CloseErrorAsync();
    }

    [Fact]
    public async Task The_service_is_given_the_expiry_and_an_expired_token_is_rejected()
    {
        var app = Build(Room);
        app.MapPresenceHub();
        var hub = await StartAsync(app);
        var expiry = _time.GetUtcNow().AddSeconds(10);
        var query = $"?access_token={TestTokens.For("ann", expiry)}";

        var redirect = JsonNode.Parse(await NegotiateAsync(hub, query))!;
        var claims = new JsonWebToken((string)redirect["accessToken"]!).Claims;
        Assert.Contains(claims, claim => claim.Value == $"{expiry.ToUnixTimeSeconds()}");

        _time.SetUtcNow(expiry + (TestTokens.ClockSkew / 2));
        await AssertUnauthorizedAsync(new Uri(hub, query));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_sign_out_or_the_expiry_of_a_cookie_closes_a_hub_that_is_mapped_with_MapHub(bool signsOut)
    {
        var app = Build(Room);
        app.MapHub<PresenceHub>("/hubs/presence")
            .RequireAuthorization(policy => policy.AddAuthenticationSchemes("Cookies").RequireAssertion(_ => true));
        app.MapGet("/in", context =>
            context.SignInAsync("Cookies", new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], "test")))
        );
        app.MapGet("/out", context => context.SignOutAsync("Cookies"));
        var (hub, cookies) = (await StartAsync(app), new CookieContainer());
        using var browser = new HttpClient(new HttpClientHandler { CookieContainer = cookies });
        await browser.GetStringAsync(new Uri(hub, "/in"));
        var tab = DisposeAfterTest(new HubConnectionBuilder().WithUrl(hub, http => http.Cookies = cookies).Build());
        await tab.StartAsync().InTime();
        Assert.Equal("ann", await tab.InvokeAsync<string>("GetPresenceUserId").InTime());

        if (signsOut)
            await browser.GetStringAsync(new Uri(hub, "/out"));
        else
            _time.Advance(TimeSpan.FromDays(14));

        await Expect.UntilAsync(() => tab.State == HubConnectionState.Disconnected, "the tab to be closed");
    }

    [Fact]
    public async Task Startup_fails_if_only_one_route_of_a_hub_requires_the_key()
    {
        var app = Build(Room);
        app.MapPresenceHub();
        app.MapPresenceHub("/backends").RequirePresenceApiKey();

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());

        Assert.Contains("/backends", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Startup_fails_if_the_key_is_required_without_AddPresence()
    {
        var app = Build(withPresence: false);
        app.MapHub<PresenceHub>("/backends").RequirePresenceApiKey();

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());

        Assert.Contains("AddPresence()", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_start_fails_if_the_service_would_migrate_clients_without_their_presences()
    {
        var app = Build(shutdown: Microsoft.Azure.SignalR.GracefulShutdownMode.MigrateClients);
        app.MapPresenceHub().RequirePresenceApiKey();

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync().InTime());

        Assert.Contains("GracefulShutdown.Mode = GracefulShutdownMode.Off", error.Message, StringComparison.Ordinal);
    }

    private static async Task AssertUnauthorizedAsync(Uri hub)
    {
        var error = await Assert.ThrowsAsync<HttpRequestException>(() => SignalRClient.ConnectAsync(hub));
        Assert.Equal(HttpStatusCode.Unauthorized, error.StatusCode);
    }

    private static async Task<string> NegotiateAsync(Uri hub, string query)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsync($"{hub}/negotiate{query}", content: null);
        return await response.Content.ReadAsStringAsync();
    }

    private static async Task<Uri> StartAsync(WebApplication app)
    {
        await app.StartAsync().InTime();
        var hub = new Uri($"{app.Urls.Single()}/hubs/presence");
        await Eventually.HoldsAsync("the SDK to redirect clients to the service", Expect.WaitTimeout, async () =>
        {
            var answer = await NegotiateAsync(hub, WithKey);
            return answer.Contains("accessToken", StringComparison.Ordinal) ? null : answer;
        });
        return hub;
    }

    private WebApplication Build(
        string? topic = null,
        bool withPresence = true,
        Microsoft.Azure.SignalR.GracefulShutdownMode shutdown = default
    )
    {
        var builder = WebApplication.CreateSlimBuilder();
        ReflectedHubCalls.AddTo(builder.Services);
        builder.Logging.ClearProviders();
        TestTokens.AddTo(builder.Services.AddSingleton<TimeProvider>(_time).Configure<PresenceApiOptions>(api => api.ApiKey = "secret"));
        builder
            .Services.AddAuthorization()
            .AddAuthentication()
            .AddCookie(cookie => cookie.DataProtectionProvider = new EphemeralDataProtectionProvider());
        if (withPresence)
            builder.Services.AddPresenceTracker(node => node.InMemory = true).AddSignalR().AddPresence();
        if (topic is not null)
            builder.Services.Configure<PresenceHubOptions>(options => options.AllowTopics(topic));
        builder
            .Services.AddSignalR()
            .AddAzureSignalR(azure =>
                (azure.ConnectionString, azure.InitialHubServerConnectionCount, azure.GracefulShutdown.Mode) = (
                    _service.ConnectionString,
                    1,
                    shutdown
                )
            );
        var app = DisposeAfterTest(builder.Build());
        app.Urls.Add("http://127.0.0.1:0");
        return app;
    }
}
