using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A poll is authenticated long before its response, which must not undo what other requests have saved since.</summary>
public sealed class WaitingPollTests : CookieTestBase
{
    [Theory]
    [InlineData(SignInSetup.TicketStore, "")]
    [InlineData(SignInSetup.TicketStore | SignInSetup.AuthenticatesBeforeRouting, "")]
    [InlineData(SignInSetup.TicketStore, "&save=older")]
    [InlineData(SignInSetup.None, "&save=older")]
    public async Task A_poll_keeps_a_newer_token_and_its_expiry(SignInSetup setup, string pollQuery)
    {
        await PollAroundAsync(setup, pollQuery, "GET /token?save=newer");

        App.Advance(9);
        Assert.Equal("newer", await ReadAsync("GET /token"));
    }

    [Theory]
    [InlineData(SignInSetup.TicketStore, "GET /me")]
    [InlineData(SignInSetup.None, Negotiate)]
    public async Task A_poll_saves_its_own_token_if_there_is_no_newer_one(SignInSetup setup, string request)
    {
        await PollAroundAsync(setup, "&save=rotated", request);

        Assert.Equal("rotated", await ReadAsync("GET /token"));
    }

    [Theory]
    [InlineData(SignInSetup.TicketStore)]
    [InlineData(SignInSetup.None)]
    public async Task A_poll_does_not_undo_a_sign_out(SignInSetup setup)
    {
        await PollAroundAsync(setup, "&save=rotated", "POST /sign-out");

        Assert.False(await IsSignedInAsync());
    }

    private static Task SaveTokenAsync(CookieValidatePrincipalContext context)
    {
        if (context.Request.Query["save"] is [{ } token])
        {
            context.Properties.StoreTokens([new() { Name = "refresh_token", Value = token }]);
            context.ShouldRenew = true;
        }

        return Task.CompletedTask;
    }

    private async Task PollAroundAsync(SignInSetup setup, string pollQuery, string request)
    {
        using var arrived = new SemaphoreSlim(0);
        using var released = new SemaphoreSlim(0);
        await StartAsync(
            setup,
            services => services.ConfigureApplicationCookie(cookie => cookie.Events.OnValidatePrincipal = SaveTokenAsync),
            Map
        );
        await SignInAsync();
        var path = await OpenPollingAsync();
        await PostAsync(path, """{"type":1,"invocationId":"1","target":"Leave","arguments":["room"]}""");
        App.Advance(9);

        var poll = SendAsync($"GET {path}&hold{pollQuery}");
        await arrived.WaitAsync().InTime();
        await SendAsync(request);
        released.Release();
        (await poll).EnsureSuccessStatusCode();

        void Map(WebApplication app)
        {
            app.MapGet("/token", async context => await context.Response.WriteAsync(await context.GetTokenAsync("refresh_token") ?? ""));
            app.MapPost("/sign-out", context => context.SignOutAsync());
            app.Use(HoldAsync);
        }

        async Task HoldAsync(HttpContext context, RequestDelegate next)
        {
            if (context.Request.Query.ContainsKey("hold"))
            {
                arrived.Release();
                await released.WaitAsync();
            }

            await next(context);
        }
    }
}
