using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Identity;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>ASP.NET Core Identity rebuilds a cookie's claims, and can sign the user out while it validates the cookie.</summary>
public sealed class IdentitySignOutTests : CookieTestBase
{
    [Theory]
    [InlineData(SignInSetup.None, false)]
    [InlineData(SignInSetup.TicketStore, false)]
    [InlineData(SignInSetup.AuthenticatesBeforeRouting, true)]
    [InlineData(SignInSetup.TicketStore, true)]
    public async Task A_sign_out_or_a_new_security_stamp_closes_a_tab_that_has_an_older_cookie(SignInSetup setup, bool changesStamp)
    {
        await StartAsync(setup, map: app => app.MapPost("/out", (SignInManager<IdentityUser> manager) => manager.SignOutAsync()));
        await SignInAsync();
        var builder = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(App.Hub, http => http.Headers["Cookie"] = Cookies.GetCookieHeader(App.Url));
        var tab = DisposeAfterTest(builder.Build());
        await tab.StartAsync().InTime();
        App.Advance(2);
        Assert.True((await SendAsync("GET /me")).Headers.Contains("Set-Cookie"));
        await tab.InvokeAsync("GetPresenceUserId").InTime();

        App.Advance(2);
        if (changesStamp)
            App.Ann.SecurityStamp = "new password";
        await SendAsync(changesStamp ? "GET /me" : "POST /out");

        await Expect.UntilAsync(() => tab.State == HubConnectionState.Disconnected, "the tab to be closed");
    }

    [Theory]
    [InlineData(SignInSetup.None)]
    [InlineData(SignInSetup.TicketStore | SignInSetup.AuthenticatesBeforeRouting)]
    public async Task A_new_security_stamp_closes_a_tab_whose_browser_makes_no_request(SignInSetup setup)
    {
        await StartAsync(setup, RevalidateOften);
        await SignInAsync();
        var tab = await OpenTabAsync();
        App.Advance(4);
        await tab.InvokeAsync("GetPresenceUserId").InTime();

        App.Ann.SecurityStamp = "new password";
        App.Advance(4);

        await ClosesAsync(tab);
    }

    [Fact]
    public async Task The_browser_that_has_changed_the_password_keeps_its_sign_in_when_its_old_cookie_is_rejected()
    {
        await StartAsync(add: RevalidateOften);
        await SignInAsync();
        var withOldCookie = await OpenTabAsync();

        App.Ann.SecurityStamp = "new password";
        await SignInAsync();
        App.Advance(4);

        await ClosesAsync(withOldCookie);
        await OpenTabAsync();
    }

    [Fact]
    public async Task A_ticket_that_is_removed_from_the_store_closes_its_tab()
    {
        await StartAsync(SignInSetup.TicketStore, RevalidateOften);
        await SignInAsync();
        var tab = await OpenTabAsync();
        var options = App
            .Services.GetRequiredService<IOptionsMonitor<CookieAuthenticationOptions>>()
            .Get(IdentityConstants.ApplicationScheme);
        var key = options.TicketDataFormat.Unprotect(Cookies.GetAllCookies().Single().Value)!.Principal.Claims.Single().Value;

        await options.SessionStore!.RemoveAsync(key);
        App.Advance(4);

        await ClosesAsync(tab);
    }

    [Fact]
    public async Task A_revalidation_does_not_extend_a_stored_ticket()
    {
        await StartAsync(SignInSetup.TicketStore, RevalidateOften);
        await SignInAsync();
        var tab = await OpenTabAsync();

        for (var second = 0; second < 15; second++)
            App.Advance(1);
        await tab.InvokeAsync("GetPresenceUserId").InTime();
        App.Advance(2);

        Assert.False(await IsSignedInAsync());
    }

    private static void RevalidateOften(IServiceCollection services) =>
        services.Configure<PresenceHubOptions>(options => options.CookieRevalidationInterval = TimeSpan.FromSeconds(4));

    private static Task ClosesAsync(HubConnection tab) =>
        Expect.UntilAsync(() => tab.State == HubConnectionState.Disconnected, "the tab to be closed");

    private async Task<HubConnection> OpenTabAsync()
    {
        var url = new Uri(App.Hub, "?presence_start=true");
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(url, http => http.Headers["Cookie"] = Cookies.GetCookieHeader(App.Url));
        var tab = DisposeAfterTest(builder.Build());
        await tab.StartAsync().InTime();
        await tab.InvokeAsync("GetPresenceUserId").InTime();
        return tab;
    }
}
