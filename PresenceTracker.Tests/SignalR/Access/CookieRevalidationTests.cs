using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Open tabs make no request, and still lose access when the application would no longer accept their cookie.</summary>
public sealed class CookieRevalidationTests : BrowserTestBase
{
    private const string Laptop = "desk:laptop";
    private const string Phone = "desk:phone";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);

    private readonly ConcurrentQueue<DateTimeOffset> _validations = [];
    private volatile Func<CookieValidatePrincipalContext, Task> _validate = _ => Task.CompletedTask;

    [Theory]
    [MemberData(nameof(Tabs))]
    public async Task A_rejected_cookie_ends_its_tabs_and_no_other_device(Tab tab)
    {
        var app = await StartValidatingAsync();
        var onLaptop = await OpenAsync(app, tab, await SignInWithAsync(app, "device=laptop"), Laptop);
        var onPhone = await OpenAsync(app, tab, await SignInWithAsync(app, "device=phone"), Phone);

        Reject("device", "laptop");
        Time.Advance(Interval);

        await EndsAsync(onLaptop);
        await app.Tracker.WaitForIdleAsync();
        Assert.True(onPhone());
    }

    [Fact]
    public async Task Each_sign_in_is_validated_once_in_an_interval_and_not_all_at_the_same_time()
    {
        var app = await StartValidatingAsync();
        const int SignIns = 8;
        for (var signIn = 0; signIn < SignIns; signIn++)
        {
            var cookie = await SignInAsync(app);
            foreach (var tab in (Tab[])[Tab.Hub, Tab.OwnHub])
                await OpenAsync(app, tab, cookie, $"desk:{signIn}:{tab}");
        }

        _validations.Clear();
        for (var step = 0; step < 200; step++)
            Time.Advance(Interval / 100);

        Assert.Equal(2 * SignIns, _validations.Count);
        Assert.True(_validations.Distinct().Count() > 2);
    }

    [Fact]
    public async Task A_validation_that_fails_or_hangs_signs_nobody_out_and_is_repeated()
    {
        var app = await StartValidatingAsync();
        var hasAccess = await OpenAsync(app, Tab.OwnHub, await SignInWithAsync(app, "device=laptop"), Laptop);

        _validate = _ => throw new InvalidOperationException("The database is down.");
        Time.Advance(Interval);
        _validate = _ => new TaskCompletionSource().Task;
        Time.Advance(Interval);
        Time.Advance(TimeSpan.FromMinutes(1));
        await app.Tracker.WaitForIdleAsync();
        Assert.True(hasAccess());

        Reject("device", "laptop");
        await EndsAsync(() =>
        {
            Time.Advance(TimeSpan.FromMilliseconds(200));
            return hasAccess();
        });
        Assert.True(_validations.Last() > Time.Start + TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task A_cookie_is_not_authenticated_again_without_a_way_to_revoke_it()
    {
        var transformations = new CountingTransformation();
        var app = await StartAsync(add: services => UseInterval(services).AddSingleton<IClaimsTransformation>(transformations));
        await OpenAsync(app, Tab.Hub, await SignInAsync(app), Laptop);
        var before = transformations.Count;

        Time.Advance(Interval * 2);

        Assert.Equal(before, transformations.Count);
    }

    [Theory]
    [InlineData(Tab.OwnHub)]
    [InlineData(Tab.Circuit)]
    public async Task A_tab_that_has_outlived_its_first_cookie_is_still_validated(Tab tab)
    {
        var app = await StartValidatingAsync(TimeSpan.FromMinutes(5));
        var cookie = await SignInWithAsync(app, "device=laptop");
        var hasAccess = await OpenAsync(app, tab, cookie, Laptop);
        Time.Advance(Lifetime * 0.75);
        CookieOf(await SendAsync(app, "GET /page", cookie));
        Time.Advance(Lifetime * 0.5);
        await app.Tracker.WaitForIdleAsync();
        Assert.True(hasAccess());

        Reject("device", "laptop");
        Time.Advance(Lifetime * 0.25);

        await EndsAsync(hasAccess);
    }

    /// <summary>A refresh token may work only once, and the browser would never get its successor.</summary>
    [Fact]
    public async Task A_validation_spends_no_refresh_token()
    {
        var app = await StartValidatingAsync();
        var hasAccess = await OpenAsync(app, Tab.Hub, await SignInWithAsync(app, "device=laptop"), Laptop);
        List<(string? Token, bool IsDue)> seen = [];
        _validate = context =>
        {
            var expiresAt = DateTimeOffset.Parse(context.Properties.GetTokenValue("expires_at")!);
            seen.Add((context.Properties.GetTokenValue("refresh_token"), expiresAt < Time.GetUtcNow().AddMinutes(5)));
            return Task.CompletedTask;
        };

        Time.Advance(Interval);

        Assert.Equal([(null, false)], seen);
        Assert.True(hasAccess());
    }

    [Theory]
    [InlineData(Tab.Hub)]
    [InlineData(Tab.OwnHub)]
    [InlineData(Tab.Socket)]
    public async Task The_rules_are_checked_with_the_claims_that_a_validation_returns(Tab tab)
    {
        var app = await StartValidatingAsync();
        var hasAccess = await OpenAsync(app, tab, await SignInWithAsync(app, "role=staff"), "staff");

        _validate = context =>
        {
            context.ReplacePrincipal(Ann([]));
            return Task.CompletedTask;
        };
        Time.Advance(Interval);

        await EndsAsync(hasAccess);
    }

    [Fact]
    public async Task New_claims_close_only_the_tab_whose_endpoint_rejects_them()
    {
        var app = await StartValidatingAsync(add: services => services.AddAuthorization());
        var cookie = await SignInWithAsync(app, "role=staff");
        var ofEveryone = await OpenAsync(app, Tab.Hub, cookie, Laptop);
        var ofStaff = await ConnectAsync(app, "/staff", cookie);
        await ofStaff.InvokeAsync("GetPresenceUserId").InTime();

        _validate = context =>
        {
            context.ReplacePrincipal(Ann([]));
            return Task.CompletedTask;
        };
        Time.Advance(Interval);

        await EndsAsync(() => ofStaff.State == HubConnectionState.Connected);
        await app.Tracker.WaitForIdleAsync();
        Assert.True(ofEveryone());
    }

    [Fact]
    public async Task A_claim_that_changes_in_each_request_closes_the_tabs_once_a_minute()
    {
        var app = await StartValidatingAsync(TimeSpan.FromMinutes(5));
        var cookie = await SignInWithAsync(app, "activity=0");
        var first = await OpenAsync(app, Tab.OwnHub, cookie, Laptop);
        cookie = await SignInWithAsync(app, "activity=1", cookie);
        await EndsAsync(first);

        var second = await OpenAsync(app, Tab.OwnHub, cookie, "desk:second");
        cookie = await SignInWithAsync(app, "activity=2", cookie);
        var third = await OpenAsync(app, Tab.OwnHub, cookie, "desk:third");
        await app.Tracker.WaitForIdleAsync();
        Assert.True(second());

        Time.Advance(TimeSpan.FromMinutes(1));

        await EndsAsync(second);
        Assert.True(third());
    }

    [Fact]
    public async Task New_claims_select_the_topic_of_an_own_hub_without_a_reconnect()
    {
        var app = await StartValidatingAsync(add: services =>
            UsersHub.AddTo(services, users => users.TopicSelector = caller => $"tenant:{caller.User!.FindFirstValue("tenant")}")
        );
        var tab = await ConnectAsync(app, "/own", await SignInWithAsync(app, "tenant=1"));
        await Expect.UntilAsync(() => app.Tracker.TopicsOf("ann") is ["tenant:1"], "the first topic");

        _validate = context =>
        {
            context.ReplacePrincipal(Ann([new("tenant", "2")]));
            return Task.CompletedTask;
        };
        Time.Advance(Interval);

        await Expect.UntilAsync(() => app.Tracker.TopicsOf("ann") is ["tenant:2"], "the second topic");
        await tab.InvokeAsync("Echo", "open").InTime();
    }

    [Theory]
    [InlineData(Tab.Hub)]
    [InlineData(Tab.Room)]
    [InlineData(Tab.Socket)]
    public async Task A_new_cookie_without_a_claim_closes_the_tabs_that_still_have_it(Tab tab)
    {
        var first = await StartValidatingAsync();
        var second = await StartAsync(first);
        var cookie = await SignInWithAsync(first, "role=staff");
        var asStaff = await OpenAsync(second, tab, cookie, Laptop);
        var onPhone = await OpenAsync(second, tab, await SignInWithAsync(first, "role=staff"), Phone);

        cookie = await SignInWithAsync(first, "role=guest", cookie);

        await EndsAsync(asStaff);
        await OpenAsync(second, tab, cookie, "desk:again");
        Assert.True(onPhone());
    }

    [Fact]
    public async Task Deleting_the_cookie_without_SignOutAsync_ends_the_sign_in()
    {
        var app = await StartAsync(map: web =>
            web.MapPost("/delete", (HttpContext context, string path) =>
                context.Response.Cookies.Delete(".AspNetCore.Cookies", new() { Path = path })
            )
        );
        var cookie = await SignInAsync(app);

        await SendAsync(app, "POST /delete?path=/other", cookie);
        var hasAccess = await OpenAsync(app, Tab.Hub, cookie, Laptop);
        await SendAsync(app, "POST /delete?path=/", cookie);

        await EndsAsync(hasAccess);
    }

    private static Task EndsAsync(Func<bool> hasAccess) => Expect.UntilAsync(() => !hasAccess(), "the tab to lose access");

    private static ClaimsPrincipal Ann(IEnumerable<Claim> claims) =>
        new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann"), .. claims], "password"));

    private static IServiceCollection UseInterval(IServiceCollection services, TimeSpan? interval = null) =>
        services.Configure<PresenceHubOptions>(options => options.CookieRevalidationInterval = interval ?? Interval);

    private static async Task<string> SignInWithAsync(HubApp app, string claims, string? cookie = null) =>
        CookieOf(await SendAsync(app, $"POST /with?{claims}", cookie));

    private void Reject(string type, string value) =>
        _validate = context =>
        {
            if (context.Principal!.HasClaim(type, value))
                context.RejectPrincipal();
            return Task.CompletedTask;
        };

    private Task<HubApp> StartValidatingAsync(TimeSpan? interval = null, Action<IServiceCollection>? add = null)
    {
        return StartAsync(add: Add, map: Map);

        void Map(WebApplication web)
        {
            web.MapPost("/with", SignInWithQueryAsync);
            web.MapPresenceHub("/staff").RequireAuthorization(policy => policy.RequireClaim("role", "staff"));
        }

        void Add(IServiceCollection services)
        {
            UseInterval(services, interval).AddPresenceAuthorizer<StaffRules>();
            services.Configure<CookieAuthenticationOptions>("Cookies", cookie => cookie.Events.OnValidatePrincipal = ValidateAsync);
            add?.Invoke(services);
        }

        Task ValidateAsync(CookieValidatePrincipalContext context)
        {
            _validations.Enqueue(Time.GetUtcNow());
            return _validate(context);
        }

        Task SignInWithQueryAsync(HttpContext context)
        {
            var properties = new AuthenticationProperties();
            properties.StoreTokens([
                new() { Name = "refresh_token", Value = "once" },
                new() { Name = "expires_at", Value = $"{Time.GetUtcNow():o}" },
            ]);
            return context.SignInAsync(Ann(context.Request.Query.Select(claim => new Claim(claim.Key, claim.Value!))), properties);
        }
    }

    private sealed class StaffRules : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(
                topic != "staff" || caller.User!.HasClaim("role", "staff") ? PresenceAccess.Allowed : PresenceAccess.Refused("Staff only.")
            );
    }

    private sealed class CountingTransformation : IClaimsTransformation
    {
        private int _count;

        public int Count => _count;

        public Task<ClaimsPrincipal> TransformAsync(ClaimsPrincipal principal)
        {
            Interlocked.Increment(ref _count);
            return Task.FromResult(principal);
        }
    }
}
