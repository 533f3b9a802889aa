using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Http;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Ordinary configurations that must not give a user or an anonymous caller more than the application meant to.</summary>
public sealed class SafeDefaultsTests : WebServerTest
{
    [Fact]
    public async Task Only_a_role_or_a_policy_makes_a_user_an_operator()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Page");
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services =>
                {
                    TestTokens.AddTo(services.AddSingleton<ILoggerProvider>(log));
                    services.AddAuthorizationBuilder().AddPolicy("staff", policy => policy.RequireRole("staff"));
                },
                map: app =>
                {
                    app.MapPresencePage("/unprotected");
                    app.MapPresencePage("/any").RequireAuthorization();
                    app.MapPresencePage("/inline-any").RequireAuthorization(policy => policy.RequireAuthenticatedUser());
                    app.MapPresencePage("/anonymous").RequireAuthorization("staff").AllowAnonymous();
                    app.MapPresencePage("/named").RequireAuthorization("staff");
                    app.MapPresencePage("/inline").RequireAuthorization(policy => policy.RequireRole("staff"));
                    app.MapPresencePage("/roles").RequireAuthorization(new AuthorizeAttribute { Roles = "staff" });
                }
            )
        );
        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), topic: Room);
        var (bob, staff) = (TestTokens.For("bob"), TestTokens.For("ann", role: "staff"));

        foreach (var page in (string[])["unprotected", "any", "inline-any", "anonymous"])
        {
            using var refused = await app.Http.DeleteAsync($"/{page}/data/presences?key=banned:bob&access_token={bob}");
            Assert.Contains(
                "named policy",
                (string?)(await Problem.AssertAsync(refused, HttpStatusCode.Forbidden))["detail"],
                StringComparison.Ordinal
            );
            Assert.Contains("named policy", (await log.NextAsync()).Text, StringComparison.Ordinal);
        }

        foreach (var page in (string[])["named", "inline", "roles"])
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await app.Http.GetAsync($"/{page}/data/topics?access_token={bob}")).StatusCode);
            Assert.Equal(HttpStatusCode.OK, (await app.Http.GetAsync($"/{page}/data/topics?access_token={staff}")).StatusCode);
        }

        // This application has no API key, so its users can call the routes of backends.
        using var byKey = await app.Http.DeleteAsync($"/api/presences?key=banned:bob&access_token={bob}");
        Assert.Equal("""{"ended":0}""", await byKey.Content.ReadAsStringAsync());
        var inTopic = $"/api/topics/{Tracker.BansTopic}/presences/banned:bob?owner=ban&access_token={bob}";
        var problem = await Problem.AssertAsync(await app.Http.DeleteAsync(inTopic), HttpStatusCode.Forbidden);
        Assert.Equal("ReservedName", (string?)problem["code"]);

        Assert.NotNull(app.Tracker.FindBan(Room, "bob"));
    }

    [Fact]
    public async Task Adding_an_authorizer_does_not_open_topic_names_to_anonymous_callers()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(authorizer: new OpenAuthorizer(), add: services =>
                TestTokens.AddTo(services.Configure<PresenceApiOptions>(api => api.ApiKey = "secret"))
            )
        );

        await Problem.AssertAsync(await app.Http.GetAsync("/api/keys/boss"), HttpStatusCode.Unauthorized);
        await Problem.AssertAsync(await app.Http.GetAsync("/api/events"), HttpStatusCode.Unauthorized);
        Assert.Equal(HttpStatusCode.OK, (await app.Http.GetAsync($"/api/keys/boss?access_token={TestTokens.For("ann")}")).StatusCode);
    }

    [Fact]
    public async Task One_option_closes_every_anonymous_read()
    {
        await using var host = await HostNode.StartAsync("--api-key", "secret", "--hub-allow-anonymous", "false");
        string[] paths = [.. from rest in (string[])["presences", "count", "events"] select WebServer.PathOf(Room, rest), "/api/nodes"];
        foreach (var path in paths)
            await Problem.AssertAsync(await host.Http.GetAsync(path), HttpStatusCode.Unauthorized);

        host.Http.DefaultRequestHeaders.Authorization = new("Bearer", "secret");
        foreach (var path in paths)
        {
            using var answered = await host.Http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal(HttpStatusCode.OK, answered.StatusCode);
        }

        using var browser = await SocketClient.ConnectAsync(host.Url, "?vsn=2.0.0&apikey=secret");
        await browser.JoinAsync(Room);

        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(authorizer: new OpenAuthorizer(), configure: options => options.AllowAnonymous = false)
        );
        await using var guest = await SignalRClient.ConnectAsync(app);
        await guest.AssertRejectedAsync("requires authentication", "Watch", Room);
        await guest.AssertRejectedAsync("requires authentication", "IsOnline", (object)new[] { "ann" });
    }

    [Fact]
    public async Task An_enricher_never_sees_the_request_of_a_caller()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(add: services =>
            {
                services.AddHttpContextAccessor().AddSingleton<IPresenceEnricher, PryingEnricher>();
                // On this clock the enricher never times out.
                services.AddSingleton<TimeProvider>(new FakeTimeProvider());
            })
        );
        foreach (var topic in (string[])["listed", "streamed", "called"])
        {
            await app.Tracker.TrackAsync(topic, "ann", Owner.Connection("c1"));
        }

        await using var stream = await app.WatchAsync("streamed");
        await using var client = await SignalRClient.ConnectAsync(app);

        string[] states =
        [
            await app.Http.GetStringAsync("/api/topics/listed/presences"),
            (await stream.NextAsync("presence_state")).ToJsonString(),
            (await client.CallAsync("List", "called")).GetRawText(),
        ];

        Assert.All(states, state => Assert.Contains("\"hasRequest\":false", state, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Tracker.BansTopic)]
    [InlineData(Tracker.HandlersTopic)]
    public async Task A_Blazor_page_can_neither_show_nor_join_a_reserved_topic(string topic)
    {
        var node = DisposeAfterTest(PresenceNode.StartInMemory());
        await node.Tracker.BanAsync("bob", TimeSpan.FromHours(1));
        var page = DisposeAfterTest(new BlazorPage(DisposeAfterTest(BlazorPage.Application(node)), "eve"));
        var removed = new TaskCompletionSource<string>();
        page.Presence.Removed += (_, reason) => removed.TrySetResult(reason);

        var html = await page.RenderAsync(new() { ["Topic"] = topic });
        await page.ConnectAsync();
        await page.Presence.JoinAsync(topic);

        Assert.Matches("^<p class=\"presence-removed\".*is reserved.</p>$", html);
        Assert.Contains("is reserved", await removed.Task.InTime(), StringComparison.Ordinal);
        Assert.False(node.Tracker.List(topic).Contains("eve"));
    }

    [Theory]
    [InlineData("""{"status":"<жду>","Name":"x"}""", """{"status":"<жду>","name":"Ann"}""")]
    [InlineData("""{"NAME":"x"}""", """{"name":"Ann"}""")]
    [InlineData("""{"name":"x","Name":"y","a":1,"A":2}""", """{"name":"Ann","a":1,"A":2}""")]
    public void A_stamped_field_replaces_every_spelling_of_its_name(string sent, string listed) =>
        Assert.Equal(listed, Metas.Parse(sent).With(new { name = "Ann" }).ToString());

    private sealed class PryingEnricher(IHttpContextAccessor request) : IPresenceEnricher
    {
        public ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
            string topic,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(keys.ToDictionary(key => key, _ => Metas.From(new { hasRequest = request.HttpContext is not null })));
    }
}
