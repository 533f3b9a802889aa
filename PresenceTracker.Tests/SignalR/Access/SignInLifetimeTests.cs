using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Access ends with the sign-in. The user signs in and out on one server, and has tabs on another.</summary>
public sealed class SignInLifetimeTests : BrowserTestBase
{
    private const string Laptop = "desk:laptop";
    private const string Phone = "desk:phone";

    [Theory]
    [MemberData(nameof(Tabs))]
    public async Task A_sign_out_or_another_user_ends_only_the_tabs_of_that_browser(Tab tab)
    {
        var first = await StartAsync();
        var second = await StartAsync(first);
        var (laptop, shared) = (await SignInAsync(first), await SignInAsync(first));
        var onLaptop = await OpenAsync(second, tab, laptop, Laptop);
        var onShared = await OpenAsync(second, tab, shared, "desk:shared");
        var onPhone = await OpenAsync(second, tab, await SignInAsync(first), Phone);

        await SignOutAsync(first, laptop);
        await EndsAsync(onLaptop);
        Assert.True(onShared());
        await SignInAsync(first, "bob", shared);
        await EndsAsync(onShared);

        await OpenAsync(second, tab, await SignInAsync(first), "desk:again");
        Assert.True(onPhone());
    }

    [Theory]
    [MemberData(nameof(Tabs))]
    public async Task The_expiry_of_the_cookie_ends_a_tab(Tab tab)
    {
        var app = await StartAsync();
        var hasAccess = await OpenAsync(app, tab, await SignInAsync(app), Laptop);

        Time.Advance(Lifetime);

        await EndsAsync(hasAccess);
    }

    [Theory]
    [InlineData(Tab.OwnHub, false)]
    [InlineData(Tab.Room, true)]
    [InlineData(Tab.Circuit, false)]
    public async Task A_tab_that_cannot_reconnect_lasts_as_long_as_the_renewed_cookie(Tab tab, bool signsInAgain)
    {
        var first = await StartAsync();
        var second = await StartAsync(first);
        var cookie = await SignInAsync(first);
        var hasAccess = await OpenAsync(second, tab, cookie, Laptop);
        var idle = await OpenAsync(second, tab, await SignInAsync(first), Phone);
        Time.Advance(Lifetime * 0.75);
        var announced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        second.Tracker.Events.SignedOut += (_, _) => announced.TrySetResult();

        CookieOf(await SendAsync(first, signsInAgain ? "POST /in?user=ann" : "GET /page", cookie));

        await announced.Task.InTime();
        Time.Advance(Lifetime * 0.75);
        await EndsAsync(idle);
        await second.Tracker.WaitForIdleAsync();
        Assert.True(hasAccess());
        Time.Advance(Lifetime * 0.25);
        await EndsAsync(hasAccess);
    }

    [Fact]
    public async Task A_tab_survives_a_second_sign_in_of_its_user_and_ends_with_the_sign_out()
    {
        var app = await StartAsync();
        var cookie = await SignInAsync(app);
        var tab = await ConnectAsync(app, "/hubs/presence", cookie);

        cookie = await SignInAsync(app, "ann", cookie);
        await tab.InvokeCoreAsync("Join", [Laptop, null, null]).InTime();
        await SignOutAsync(app, cookie);

        await EndsAsync(() => app.Tracker.IsOnline("ann"));
    }

    [Fact]
    public async Task A_hub_without_presence_keeps_its_connection_at_a_sign_out_and_a_kick_still_closes_it()
    {
        var app = await StartAsync(map: web => web.MapHub<PlainHub>("/plain"));
        var cookie = await SignInAsync(app);
        var (plain, tracked) = (await ConnectAsync(app, "/plain", cookie), await ConnectAsync(app, "/own", cookie));
        await plain.InvokeAsync("Echo").InTime();

        await SignOutAsync(app, cookie);

        await EndsAsync(() => tracked.State == HubConnectionState.Connected);
        foreach (var connection in new[] { plain, await ConnectAsync(app, "/plain", cookie) })
        {
            await connection.InvokeAsync("Echo").InTime();
            var rejected = await Assert.ThrowsAsync<HubException>(() => connection.InvokeAsync("Enter").InTime());
            Assert.Contains("signed out", rejected.Message, StringComparison.Ordinal);
        }

        await EndsAsync(() => app.Tracker.IsOnline("ann"));
        await app.Tracker.DisconnectAsync("ann");
        await EndsAsync(() => plain.State == HubConnectionState.Connected);
    }

    [Fact]
    public async Task A_room_is_closed_for_a_reconnect_if_only_another_application_has_renewed_the_cookie()
    {
        var (app, sibling) = (await StartAsync(), await StartAsync());
        var cookie = await SignInAsync(app);
        var tab = await ConnectAsync(app, "/rooms", cookie);
        await tab.InvokeAsync("Enter", Laptop).InTime();

        Time.Advance(Lifetime * 0.75);
        var renewed = CookieOf(await SendAsync(sibling, "GET /page", cookie));
        Time.Advance(Lifetime * 0.25);

        await EndsAsync(() => tab.State == HubConnectionState.Connected);
        await OpenAsync(app, Tab.Room, renewed, Phone);
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("?presence_client=0123456789abcdef.2", 10)]
    public async Task A_client_that_returns_after_a_sign_out_causes_no_advice_to_make_its_topic_public(string query, int minutes)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Access");
        var app = await StartAsync(add: services => services.AddSingleton<ILoggerProvider>(log));
        await SignOutAsync(app, await SignInAsync(app));
        Time.Advance(TimeSpan.FromMinutes(minutes));
        var returned = await ConnectAsync(app, $"/hubs/presence{query}", cookie: "theme=dark");
        await returned.InvokeAsync("GetPresenceUserId").InTime();

        Time.Advance(TimeSpan.FromMinutes(2));
        await Assert.ThrowsAsync<HubException>(() => returned.InvokeAsync("Watch", Laptop).InTime());
        Assert.Empty(log.Entries);

        var visitor = await ConnectAsync(app, "/hubs/presence", cookie: "theme=dark");
        await Assert.ThrowsAsync<HubException>(() => visitor.InvokeAsync("Watch", Laptop).InTime());
        Assert.Contains("AllowAnonymousReads", Assert.Single(log.Entries).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("POST /hubs/presence/negotiate")]
    [InlineData("POST /mapped/negotiate")]
    [InlineData("POST /own/negotiate")]
    [InlineData("GET /api/topics/desk:laptop/events")]
    public async Task The_cookie_of_an_ended_sign_in_is_neither_accepted_nor_renewed(string request)
    {
        var app = await StartAsync();
        var cookie = await SignInAsync(app);

        await SignOutAsync(app, cookie);

        Time.Advance(Lifetime * 0.75);
        Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(app, request, cookie)).StatusCode);
        Assert.False((await SendAsync(app, "GET /page", cookie)).Headers.Contains("Set-Cookie"));
    }

    [Fact]
    public async Task A_sign_out_and_a_sign_in_with_the_same_properties_in_one_request_give_a_valid_cookie()
    {
        var app = await StartAsync(map: web => web.MapPost("/refresh", async context =>
            {
                var current = await context.AuthenticateAsync();
                await context.SignOutAsync();
                await context.SignInAsync(current.Principal!, current.Properties);
            }));
        var cookie = await SignInAsync(app);
        var hasAccess = await OpenAsync(app, Tab.Hub, cookie, Laptop);

        var response = await SendAsync(app, "POST /refresh", cookie);

        await EndsAsync(hasAccess);
        await OpenAsync(app, Tab.Hub, response.Headers.GetValues("Set-Cookie").Last().Split(';')[0], Phone);
    }

    [Fact]
    public async Task A_cookie_that_was_issued_without_presence_keeps_its_identity_through_a_renewal()
    {
        var app = await StartAsync();
        var options = app.Services.GetRequiredService<IOptionsMonitor<CookieAuthenticationOptions>>().Get("Cookies");
        var (laptop, phone) = (Issue(), Issue());
        var (onLaptop, onPhone) = (await OpenAsync(app, Tab.Hub, laptop, Laptop), await OpenAsync(app, Tab.Hub, phone, Phone));
        Time.Advance(Lifetime * 0.75);

        await SignOutAsync(app, CookieOf(await SendAsync(app, "GET /page", laptop)));

        await EndsAsync(onLaptop);
        Assert.True(onPhone());

        string Issue()
        {
            var ann = new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], "password"));
            var times = new AuthenticationProperties { IssuedUtc = Time.GetUtcNow(), ExpiresUtc = Time.GetUtcNow() + Lifetime };
            return $"{options.Cookie.Name}={options.TicketDataFormat.Protect(new(ann, times, "Cookies"))}";
        }
    }

    /// <summary>A token's sign-out names only the user and the claim.</summary>
    [Fact]
    public async Task A_sign_out_by_the_sid_claim_ends_the_cookie_that_has_it()
    {
        var app = await StartAsync(map: web =>
            web.MapPost("/in/{sid}", (HttpContext context, string sid) => context.SignInAsync(Ann(sid)))
        );
        var onLaptop = await OpenAsync(app, Tab.Hub, CookieOf(await SendAsync(app, "POST /in/laptop", cookie: null)), Laptop);
        var onPhone = await OpenAsync(app, Tab.Hub, CookieOf(await SendAsync(app, "POST /in/phone", cookie: null)), Phone);

        await new DefaultHttpContext { RequestServices = app.Services, User = Ann("laptop") }.SignOutOfPresenceAsync();

        await EndsAsync(onLaptop);
        Assert.True(onPhone());

        static ClaimsPrincipal Ann(string sid) =>
            new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann"), new("sid", sid)], "password"));
    }

    private static Task EndsAsync(Func<bool> hasAccess) => Expect.UntilAsync(() => !hasAccess(), "the tab to lose access");

    private sealed class PlainHub(IServiceProvider services) : Hub
    {
        public string Echo() => Context.ConnectionId;

        public Task Enter() => services.GetRequiredService<HubPresence>().TrackAsync(Context, Laptop);
    }
}
