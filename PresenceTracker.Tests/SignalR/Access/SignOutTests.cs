using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A cookie sign-out whose response never reaches the tabs. <see cref="SignInLifetimeTests"/> has all endpoints.</summary>
public sealed class SignOutTests : WebServerTest
{
    private readonly EphemeralDataProtectionProvider _keys = new();
    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private readonly TaskCompletionSource _pollArrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _pollReleased = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task All_tabs_on_all_nodes_stay_unauthenticated_and_another_device_stays_connected()
    {
        var first = await StartAsync();
        Uri[] hubs = [first.Hub, (await StartAsync(first)).Hub];
        var unused = await StartAsync(first);
        await Expect.UntilAsync(() => first.Tracker.Nodes.Count == 3, "the nodes to join");
        var laptop = await SignInAsync(first);
        var tabs = await Task.WhenAll(Enumerable.Range(0, 15).Select(tab => OpenTabAsync(hubs[tab % 2], laptop)));
        var phone = await OpenTabAsync(hubs[1], await SignInAsync(first));
        var signOutOnUnused = unused.NextSignOutAsync();

        Assert.Equal(HttpStatusCode.OK, await GetAsync(first, "/out", laptop));

        await signOutOnUnused;
        await Expect.UntilAsync(() => tabs.All(tab => tab.Count >= 2), "every tab to fail to reconnect");
        Assert.All(tabs.SelectMany(tab => tab), outcome => Assert.Equal("Unauthenticated", outcome));
        await Expect.UntilAsync(() => first.Tracker.GetByKey(Room, "ann").Count == 1, "only the phone to stay listed");
        Assert.Empty(phone);
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync(unused, "/api/keys/ann", laptop));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(unused, "/api/keys/ann", await SignInAsync(first)));
    }

    [Fact]
    public async Task Signing_out_of_presence_rejects_the_cookie_and_no_other_browser()
    {
        var app = await StartAsync();
        var (laptop, phone) = (await SignInAsync(app), await SignInAsync(app));

        await Task.WhenAll(app.NextSignOutAsync("ann"), GetAsync(app, "/out-of-presence", laptop));

        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync(app, "/api/keys/ann", laptop));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(app, "/api/keys/ann", phone));
    }

    [Fact]
    public async Task Without_the_sid_claim_the_tokens_of_the_user_are_rejected_for_five_seconds()
    {
        var app = await StartAsync();
        await Task.WhenAll(app.NextSignOutAsync("ann"), GetAsync(app, "/out-of-presence?user=ann", cookie: "theme=dark"));

        _time.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync(app, "/api/keys/ann?user=ann", cookie: "theme=dark"));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(app, "/api/keys/ann?user=ann", cookie: "theme=dark"));
    }

    [Fact]
    public async Task A_hub_with_its_own_user_IDs_closes_the_connection_and_rejects_each_reconnect()
    {
        var app = await StartAsync(provider: new UserIdTests.TenantProvider());
        var cookie = await SignInAsync(app);
        var tab = await OpenTabAsync(new Uri(app.Url, "/own"), cookie);

        await GetAsync(app, "/out", cookie);

        await Expect.UntilAsync(() => tab.Count(outcome => outcome == "Unauthenticated") >= 2, "the reconnect to be rejected");
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("acme:ann"), "ann to leave");
    }

    [Fact]
    public async Task A_user_who_signs_out_and_is_forgotten_gets_no_time_when_the_leave_grace_ends()
    {
        var app = await StartAsync(nodeTime: _time);
        var cookie = await SignInAsync(app);
        var tab = await OpenTabAsync(app.Hub, cookie);

        await GetAsync(app, "/out", cookie);
        await app.Tracker.ForgetLastSeenAsync("ann");

        // Repeating the notice of the lost connection waits until the leave grace has started.
        await Expect.UntilAsync(() => !tab.IsEmpty, "the tab to be closed");
        await app.Tracker.ConnectionLostAsync(app.Tracker.GetByKey("ann").Single().Owner["connection:".Length..]);
        await app.Tracker.WaitForIdleAsync();
        _time.Advance(TimeSpan.FromSeconds(3));
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "the leave grace to end");
        Assert.Null(await app.Tracker.LastSeenAsync("ann"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_poll_saves_rebuilt_claims_unless_its_sign_in_has_ended_on_another_node(bool isOtherDevice)
    {
        var first = await StartAsync();
        var second = await StartAsync(first);
        await Expect.UntilAsync(() => first.Tracker.Nodes.Count == 2, "the nodes to join");
        var cookie = await SignInAsync(first);
        using var tab = WithCookie(second, cookie);
        using var negotiated = await tab.PostAsync($"{second.Hub}/negotiate", content: null);
        var id = JsonNode.Parse(await negotiated.Content.ReadAsStringAsync())!["connectionId"];
        var poll = tab.GetAsync($"{second.Hub}?id={id}&rebuild&hold");
        await _pollArrived.Task.InTime();

        await Task.WhenAll(second.NextSignOutAsync(), GetAsync(first, "/out", isOtherDevice ? await SignInAsync(first) : cookie));
        _pollReleased.SetResult();

        using var response = await poll.InTime();
        Assert.Equal((HttpStatusCode.OK, isOtherDevice), (response.StatusCode, response.Headers.Contains("Set-Cookie")));
    }

    [Fact]
    public async Task A_rejected_reconnect_saves_no_rebuilt_claims()
    {
        var app = await StartAsync();
        var cookie = await SignInAsync(app);
        using var tab = WithCookie(app, cookie);
        await GetAsync(app, "/out", cookie);

        using var response = await tab.GetAsync($"{app.Hub}?rebuild");

        Assert.Equal((HttpStatusCode.Unauthorized, false), (response.StatusCode, response.Headers.Contains("Set-Cookie")));
    }

    private static Task RebuildClaimsAsync(CookieValidatePrincipalContext context)
    {
        if (context.Request.Query.ContainsKey("rebuild"))
        {
            context.ReplacePrincipal(new(new ClaimsIdentity([.. context.Principal!.Claims, new("role", "editor")], "cookie")));
            context.ShouldRenew = true;
        }

        return Task.CompletedTask;
    }

    private static HttpClient WithCookie(HubApp app, string cookie) =>
        new(InMemoryServers.HandlerFor(app.Url)) { DefaultRequestHeaders = { { "Cookie", cookie } } };

    private static async Task<string> SignInAsync(HubApp app)
    {
        using var response = await app.Http.GetAsync("/in");
        return response.Headers.GetValues("Set-Cookie").Single().Split(';')[0];
    }

    private static async Task<HttpStatusCode> GetAsync(HubApp app, string path, string cookie)
    {
        using var http = WithCookie(app, cookie);
        using var response = await http.GetAsync(new Uri(app.Url, path));
        return response.StatusCode;
    }

    private async Task HoldPollAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Query.ContainsKey("hold"))
        {
            _pollArrived.SetResult();
            await _pollReleased.Task;
        }

        await next(context);
    }

    /// <returns>Each later connection of the tab, and the code of each failure.</returns>
    private async Task<ConcurrentQueue<string?>> OpenTabAsync(Uri hub, string cookie)
    {
        var connection = InMemoryServers.ConnectionBuilder().WithUrl(hub, http => http.Headers["Cookie"] = cookie).Build();
        var client = DisposeAfterTest(new PresenceHubClient(connection));
        var (outcomes, connections) = (new ConcurrentQueue<string?>(), 0);
        client.Disconnected += error => outcomes.Enqueue((error as HubException)?.GetErrorCode());
        client.Connected += () =>
        {
            if (++connections > 1)
                outcomes.Enqueue("reconnected");
        };
        await client.StartAsync().InTime();
        await new PresenceRoom(client, Room).JoinAsync().InTime();
        return outcomes;
    }

    private async Task<HubApp> StartAsync(HubApp? first = null, IUserIdProvider? provider = null, TimeProvider? nodeTime = null) =>
        DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                nodeTime is null ? "presence.leave-grace = 0 s" : "",
                first,
                add: services =>
                {
                    services
                        .AddSingleton<TimeProvider>(_time)
                        .AddAuthentication()
                        .AddCookie(cookie =>
                        {
                            cookie.DataProtectionProvider = _keys;
                            cookie.Events.OnValidatePrincipal = RebuildClaimsAsync;
                        });
                    if (nodeTime is not null)
                        services.AddPresenceTracker(options => options.TimeProvider = nodeTime);
                    if (provider is not null)
                        services.AddSingleton(provider);
                },
                map: app =>
                {
                    app.Use(HoldPollAsync);
                    HubApp.SignInByQuery(app);
                    app.MapHub<PresenceHub>("/own");
                    app.MapGet("/in", context =>
                        context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], "cookie")))
                    );
                    app.MapGet("/out", context => context.SignOutAsync());
                    app.MapGet("/out-of-presence", context => context.SignOutOfPresenceAsync());
                }
            )
        );
}
