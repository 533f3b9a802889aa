using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The headers that a real browser sends, behind a proxy that rewrites the host and adds no header.</summary>
public sealed class CookieOriginPageTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string Opens = """
        url => new Promise(resolve => Object.assign(new WebSocket(url), { onopen: () => resolve(true), onerror: () => resolve(false) }))
        """;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    public Task With_Identity_only_the_own_page_opens_a_WebSocket() => OnlyOwnPageConnectsAsync(SignInSetup.None);

    [BrowserFact]
    public Task With_OpenID_Connect_only_the_own_page_opens_a_WebSocket() => OnlyOwnPageConnectsAsync(SignInSetup.OpenIdConnect);

    private async Task OnlyOwnPageConnectsAsync(SignInSetup setup)
    {
        await using var app = await SignInApp.StartAsync(setup, "http://127.0.0.1:0", services =>
            services.AddSingleton<IStartupFilter, HostRewriter>()
        );
        await using var otherSite = await SignInApp.StartAsync(setup, "http://127.0.0.1:0");
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{app.Url}me");
        await page.ClickAsync("button");
        await page.WaitForURLAsync("**/me");
        string[] sockets = [$"ws://{app.Url.Authority}/hubs/presence", $"ws://{app.Url.Authority}/socket/websocket"];

        foreach (var socket in sockets)
            Assert.True(await page.EvaluateAsync<bool>(Opens, socket), socket);

        // Cookies ignore the port.
        await page.GotoAsync($"{otherSite.Url}Account/Login");
        foreach (var socket in sockets)
            Assert.False(await page.EvaluateAsync<bool>(Opens, socket), socket);
    }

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
