using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Identity;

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
}
