using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Identity;
using Microsoft.Playwright;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The headers that a real browser sends, behind a proxy that rewrites the host and adds no header.</summary>
public sealed class CookieOriginPageTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string Opens = """
        url => new Promise(resolve => Object.assign(new WebSocket(url), { onopen: () => resolve(true), onerror: () => resolve(false) }))
        """;

    private const string Connects = """
        url => new Promise(resolve => Object.assign(new WebSocket(url), {
          onopen() {
            window.received = "";
            this.send('{"protocol":"json","version":1}\u001e');
            this.send('{"type":1,"invocationId":"1","target":"GetPresenceUserId","arguments":[]}\u001e');
          },
          onmessage: event => (window.received += event.data).includes("ann") && resolve(),
        }))
        """;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    public Task With_Identity_only_the_own_page_opens_a_WebSocket() => OnlyOwnPageConnectsAsync(SignInSetup.None);

    [BrowserFact]
    public Task With_OpenID_Connect_only_the_own_page_opens_a_WebSocket() => OnlyOwnPageConnectsAsync(SignInSetup.OpenIdConnect);

    [BrowserFact]
    public async Task With_Basic_authentication_only_the_own_page_opens_a_WebSocket()
    {
        await using var app = await HubApp.StartAsync(add: services => BasicAuthentication.AddTo(services.AddAuthorization()), map: Map);
        await using var otherSite = await HubApp.StartAsync(map: web => web.MapGet("/page", () => "Another site"));
        var page = await chromium.NewPageAsync();

        // The browser keeps these credentials, and adds them to each later request to that server.
        await page.GotoAsync($"http://ann:password@{app.Url.Authority}/page");
        var socket = $"ws://{app.Url.Authority}/secured";
        Assert.True(await page.EvaluateAsync<bool>(Opens, socket));

        await page.GotoAsync($"{otherSite.Url}page");
        Assert.True(await page.EvaluateAsync<bool>(Opens, $"ws://{app.Url.Authority}/plain"));
        Assert.False(await page.EvaluateAsync<bool>(Opens, socket));

        static void Map(WebApplication web)
        {
            web.MapGet("/page", () => "Signed in").RequireAuthorization();
            web.MapPresenceHub("/secured").RequireAuthorization();
            web.MapHub<PlainHub>("/plain").RequireAuthorization();
        }
    }

    [BrowserFact]
    public async Task A_page_of_an_origin_that_CORS_or_the_WebSocket_middleware_allows_connects_with_the_cookie()
    {
        await using var byCors = await HubApp.StartAsync(map: web => web.MapGet("/page", () => "Allowed by CORS"));
        await using var bySockets = await HubApp.StartAsync(map: web => web.MapGet("/page", () => "Allowed by UseWebSockets"));
        foreach (var site in new[] { byCors, bySockets })
        {
            var origin = site.Url.GetLeftPart(UriPartial.Authority);
            await using var app = await SignInApp.StartAsync(
                SignInSetup.None,
                "http://127.0.0.1:0",
                services => services.AddCors(),
                web =>
                    _ =
                        site == byCors
                            ? web.UseCors(policy => policy.WithOrigins(origin).AllowAnyHeader().AllowAnyMethod().AllowCredentials())
                            : web.UseWebSockets(new() { AllowedOrigins = { origin } })
            );
            var page = await SignInAsync(app);

            await page.GotoAsync($"{origin}/page");

            Assert.True(await page.EvaluateAsync<bool>(Opens, $"ws://{app.Url.Authority}/hubs/presence"), origin);
        }
    }

    [BrowserFact]
    public async Task A_new_password_closes_the_WebSocket_of_an_idle_page()
    {
        await using var app = await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0", services =>
            services.Configure<PresenceHubOptions>(options => options.CookieRevalidationInterval = TimeSpan.FromSeconds(4))
        );
        var page = await SignInAsync(app);
        await page.EvaluateAsync(Connects, $"ws://{app.Url.Authority}/hubs/presence");

        app.Ann.SecurityStamp = "new password";
        app.Advance(4);

        await page.WaitForFunctionAsync("() => window.received.includes('no longer accepts the sign-in')");
    }

    [BrowserFact]
    public async Task A_page_of_another_origin_connects_with_a_token_beside_the_cookie_but_not_without_it()
    {
        var cookieOrToken = new AuthorizationPolicyBuilder(IdentityConstants.ApplicationScheme, "token").RequireAuthenticatedUser().Build();
        await using var app = await SignInApp.StartAsync(
            SignInSetup.None,
            "http://127.0.0.1:0",
            services => services.AddAuthentication().AddScheme<AuthenticationSchemeOptions, TestTokens>("token", null),
            web => web.MapPresenceHub("/both").RequireAuthorization(cookieOrToken)
        );
        await using var otherSite = await HubApp.StartAsync(map: web => web.MapGet("/page", () => "Another site"));
        var page = await SignInAsync(app);
        var socket = $"ws://{app.Url.Authority}/both";

        await page.GotoAsync($"{otherSite.Url}page");

        Assert.False(await page.EvaluateAsync<bool>(Opens, socket));
        Assert.True(await page.EvaluateAsync<bool>(Opens, $"{socket}?access_token={TestTokens.For("ann")}"));
    }

    [BrowserFact]
    public async Task An_authentication_refresh_of_an_idle_page_does_not_extend_the_sign_in()
    {
        await using var app = await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0", map: web =>
            web.MapPresenceHub("/live", options => options.EnableAuthenticationRefresh = true).RequireAuthorization()
        );
        var page = await SignInAsync(app);
        await page.AddScriptTagAsync(new() { Path = Path.Combine(Repository.Root, "PresenceTracker.SignalR/wwwroot/signalr.min.js") });
        await page.EvaluateAsync("() => (window.hub = new signalR.HubConnectionBuilder().withUrl('/live').build()).start()");

        app.Advance(9);
        await page.EvaluateAsync("() => hub.refreshAuthentication()");
        app.Advance(9);
        await page.ReloadAsync();

        Assert.Equal("/Account/Login", new Uri(page.Url).AbsolutePath);
    }

    [BrowserFact]
    public async Task A_page_reconnects_with_a_cookie_that_only_another_application_has_renewed()
    {
        var keys = new EphemeralDataProtectionProvider();
        await using var app = await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0", Share);
        await using var sibling = await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0", Share);
        sibling.Ann.SecurityStamp = app.Ann.SecurityStamp;
        var page = await SignInAsync(app);
        var socket = $"ws://{app.Url.Authority}/hubs/presence";
        await page.EvaluateAsync(Connects, socket);

        app.Advance(9);
        sibling.Advance(9);
        await page.EvaluateAsync("async url => { await fetch(url, { mode: 'no-cors', credentials: 'include' }); }", $"{sibling.Url}me");
        app.Advance(9);

        await page.WaitForFunctionAsync("""() => window.received.includes('"allowReconnect":true')""");
        Assert.True(await page.EvaluateAsync<bool>(Opens, socket));

        void Share(IServiceCollection services) => services.AddSingleton<IDataProtectionProvider>(keys);
    }

    private async Task<IPage> SignInAsync(SignInApp app)
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{app.Url}me");
        await page.ClickAsync("button");
        await page.WaitForURLAsync("**/me");
        return page;
    }

    private async Task OnlyOwnPageConnectsAsync(SignInSetup setup)
    {
        await using var app = await SignInApp.StartAsync(setup, "http://127.0.0.1:0", services =>
            services.AddSingleton<IStartupFilter, HostRewriter>()
        );
        await using var otherSite = await SignInApp.StartAsync(setup, "http://127.0.0.1:0");
        var page = await SignInAsync(app);
        string[] sockets = [$"ws://{app.Url.Authority}/hubs/presence", $"ws://{app.Url.Authority}/socket/websocket"];

        foreach (var socket in sockets)
            Assert.True(await page.EvaluateAsync<bool>(Opens, socket), socket);

        // Cookies ignore the port.
        await page.GotoAsync($"{otherSite.Url}Account/Login");
        foreach (var socket in sockets)
            Assert.False(await page.EvaluateAsync<bool>(Opens, socket), socket);
    }

    // Its connection opens only with the user's credentials, which shows that the browser sends them.
    private sealed class PlainHub : Hub;

    // The sign-in pages build their redirects from the host, so it changes only for the requests of a signed-in browser.
    private sealed class HostRewriter : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
            app =>
                next(
                    app.Use(
                        (context, rest) =>
                        {
                            if (
                                context.Request.Cookies.Keys.Any(name =>
                                    name is ".AspNetCore.Cookies" or ".AspNetCore.Identity.Application"
                                )
                            )
                                context.Request.Host = new("internal:8080");
                            return rest(context);
                        }
                    )
                );
    }
}
