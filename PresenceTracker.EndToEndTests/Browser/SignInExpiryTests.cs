using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>A tab with the JavaScript client stays open, while the user works and signs in from a second tab.</summary>
public sealed class SignInExpiryTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string FromUrl = "'/hubs/presence'";

    private SignInApp _app = null!;
    private IPage _idle = null!;
    private IPage _active = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await chromium.ClosePagesAsync();
        await _app.DisposeAsync();
    }

    [BrowserFact]
    public Task An_idle_user_of_Identity_is_signed_out() => WorkIdleAndSignInAsync(SignInSetup.AuthenticatesBeforeRouting, FromUrl);

    [BrowserFact]
    public Task An_idle_user_with_a_stored_ticket_is_signed_out() =>
        WorkIdleAndSignInAsync(SignInSetup.TicketStore, OwnHub("skipNegotiation: true, transport: signalR.HttpTransportType.WebSockets"));

    [BrowserFact]
    public Task An_idle_user_of_OpenID_Connect_is_signed_out() => WorkIdleAndSignInAsync(SignInSetup.OpenIdConnect, FromUrl);

    [BrowserFact]
    public async Task The_script_of_the_guide_keeps_a_user_signed_in_until_she_stops_typing()
    {
        await OpenAsync(SignInSetup.AuthenticatesBeforeRouting, FromUrl);
        var script = Example.InGuide("authentication.md").Single(example => example.Text.Contains("renewedAt"));
        await _idle.AddScriptTagAsync(new() { Content = $"{{ const Date = {{ now: () => window.time }}; {script.Text} }}" });

        for (var round = 1; round <= 4; round++)
        {
            _app.Advance(9);
            await _idle.EvaluateAsync($"window.time = {round * 61_000}");
            var response = await _idle.RunAndWaitForResponseAsync(() => _idle.Keyboard.PressAsync("a"), "**/keep-signed-in");
            Assert.Equal(StatusCodes.Status204NoContent, response.Status);
            await _idle.WaitForFunctionAsync("room.status === 'active'");
        }

        _app.Advance(17);
        await AssertUnauthenticatedUntilSignInAsync();
    }

    [BrowserFact]
    public async Task Retried_negotiations_start_no_sign_in_and_add_no_cookie()
    {
        await OpenAsync(SignInSetup.OpenIdConnect, OwnHub(""));

        _app.Advance(17);

        await _idle.WaitForFunctionAsync("codes.length >= 4");
        Assert.Equal([".AspNetCore.Cookies"], (await _idle.Context.CookiesAsync()).Select(cookie => cookie.Name));
        Assert.Equal("/me", Assert.Single(_app.StartedSignIns).Value);
        await AssertUnauthenticatedUntilSignInAsync();
    }

    [BrowserFact]
    public async Task A_reconnect_notices_a_changed_security_stamp()
    {
        await OpenAsync(SignInSetup.None, FromUrl);
        _app.Advance(9);
        Assert.Equal("/me", await LoadPageAsync());

        _app.Ann.SecurityStamp = "changed";
        _app.Advance(9);

        await AssertUnauthenticatedUntilSignInAsync();
    }

    [BrowserFact]
    public async Task On_a_hub_that_allows_anonymous_clients_the_room_reports_the_expiry_and_recovers()
    {
        await OpenAsync(SignInSetup.None, "'/open'");

        _app.Advance(17);

        await _idle.WaitForFunctionAsync("room.error?.code === 'Unauthenticated'");
        await SignInAsync(_active);

        // The client reconnects for a new cookie at least once a minute.
        await _idle.WaitForFunctionAsync("room.status === 'active'", null, new() { Timeout = 90_000 });
    }

    internal static async Task SignInAsync(IPage page)
    {
        await page.GotoAsync("/me");
        await page.Locator("button").ClickAsync();
        await Assertions.Expect(page.Locator("body")).ToHaveTextAsync("ann");
    }

    private static string OwnHub(string options) => $"new signalR.HubConnectionBuilder().withUrl({FromUrl}, {{ {options} }}).build()";

    private async Task WorkIdleAndSignInAsync(SignInSetup setup, string target)
    {
        await OpenAsync(setup, target);
        _app.Advance(9);
        Assert.Equal("/me", await LoadPageAsync());

        // The connection ends with the first cookie, and the next one uses the cookie that the other tab has renewed.
        _app.Advance(9);
        await _idle.WaitForFunctionAsync("codes.length > 0 && room.status === 'active'");
        Assert.Equal(["TokenExpired"], await _idle.EvaluateAsync<string[]>("codes"));

        _app.Advance(9);
        Assert.NotEqual("/me", await LoadPageAsync());
        await AssertUnauthenticatedUntilSignInAsync();
    }

    private async Task AssertUnauthenticatedUntilSignInAsync()
    {
        await _idle.WaitForFunctionAsync("client.error?.code === 'Unauthenticated'");
        Assert.DoesNotContain("sticky", await _idle.EvaluateAsync<string>("client.error.message"), StringComparison.Ordinal);
        await SignInAsync(_active);
        await _idle.WaitForFunctionAsync("client.status === 'connected' && room.status === 'active'");
    }

    private async Task OpenAsync(SignInSetup setup, string target)
    {
        var html = $$"""
            <script src="/scripts/signalr.min.js"></script>
            <script type="module">
              import { Presence, PresenceClient } from "/scripts/presence-tracker-client/index.js";
              window.codes = [];
              window.client = new PresenceClient({{target}});
              client.onDisconnected(error => codes.push(error?.code));
              client.start();
              window.room = new Presence(client, "room");
              room.join();
            </script>
            """;
        _app = await SignInApp.StartAsync(setup, "http://127.0.0.1:0", map: app =>
        {
            app.MapPresenceHub("/open");
            app.MapPost("/keep-signed-in", () => Results.NoContent()).RequireAuthorization();
            app.MapGet("/", () => Results.Content(html, "text/html"));
            app.MapGet("/scripts/{*path}", (string path) =>
                Results.Content(Repository.Read("PresenceTracker.SignalR", "wwwroot", path), "text/javascript")
            );
        });
        _active = await chromium.NewPageAsync(new() { BaseURL = $"{_app.Url}" });

        // A late request for the icon would renew the cookie.
        await _active.Context.RouteAsync("**/favicon.ico", route => route.AbortAsync());
        await SignInAsync(_active);
        _idle = await _active.Context.NewPageAsync();
        await _idle.GotoAsync("/");
        await _idle.WaitForFunctionAsync("window.room?.status === 'active'");
    }

    /// <returns>The path at which the request for a protected page has ended.</returns>
    private async Task<string> LoadPageAsync() => new Uri((await _active.GotoAsync("/me"))!.Url).AbsolutePath;
}
