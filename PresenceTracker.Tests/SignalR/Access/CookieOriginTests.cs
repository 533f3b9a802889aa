using System.Security.Claims;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Cors.Infrastructure;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A credential that the browser adds by itself works only from the application's origin, or from one that it allows.</summary>
public sealed class CookieOriginTests : BrowserTestBase
{
    private const string Negotiate = "POST /hubs/presence/negotiate";
    private const string Site = "https://chat.example";
    private const string Other = "https://other.example";

    private static readonly (string, string) SameOrigin = ("Sec-Fetch-Site", "same-origin");

    private static readonly string[] Requests =
    [
        Negotiate,
        "GET /hubs/presence?id=negotiated-by-another-client",
        "POST /mapped/negotiate",
        "POST /own/negotiate",
        "POST /rooms/negotiate",
        "GET /socket/websocket?vsn=2.0.0",
        "GET /socket/longpoll?vsn=2.0.0",
        "POST /realtime/v1/api/broadcast",
        "GET /api/topics/room:1/events",
        "POST /api/topics/room:1/messages?name=news",
    ];

    [Fact]
    public async Task Every_endpoint_rejects_the_cookie_from_another_origin_and_the_log_names_it_once()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Cookies");
        var app = await StartAsync(add: services => services.AddSingleton<ILoggerProvider>(log));
        var (cookie, own) = (await SignInAsync(app), $"http://{app.Url.Host}");

        foreach (var request in Requests)
        {
            foreach (var origin in (string[])[Other, "null", $"{own}:81", $"http://blog.{app.Url.Host}"])
                Assert.True(await IsRejectedAsync(app, request, cookie, ("Origin", origin)), $"{request} from {origin}");
            Assert.False(await IsRejectedAsync(app, request, cookie, ("Origin", own)), request);
            Assert.False(await IsRejectedAsync(app, request, cookie), request);
            Assert.False(await IsRejectedAsync(app, request, cookie: null, ("Origin", Other)), request);
        }

        Assert.Single(log.Entries, entry => entry.Level == LogLevel.Warning && entry.Text.Contains(Other, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_hub_that_does_not_declare_presence_accepts_another_origin_but_gives_it_no_presence()
    {
        var app = await StartAsync();
        var cookie = await SignInAsync(app);

        await (await ConnectAsync(app, "/circuit", cookie, origin: Other)).InvokeAsync("Open", "desk:other").InTime();
        await OpenAsync(app, Tab.Circuit, cookie, "desk:own");

        Assert.Equal(["desk:own"], app.Tracker.TopicsOf("ann"));
    }

    [Theory]
    [InlineData("default", true)]
    [InlineData("named", true)]
    [InlineData("inline", true)]
    [InlineData("endpoint", true)]
    [InlineData("path base", true)]
    [InlineData("sockets", true)]
    [InlineData("unused", false)]
    [InlineData("public", false)]
    public async Task A_CORS_policy_with_credentials_allows_its_origins_however_it_is_applied(string setup, bool isAllowed)
    {
        var app = await StartAsync(add: Add, map: Map);
        var cookie = await SignInAsync(app);
        var prefix = setup switch
        {
            "endpoint" => "/cors",
            "path base" => "/base",
            _ => "",
        };

        foreach (var request in (string[])[$"POST {prefix}/hubs/presence/negotiate", $"GET {prefix}/socket/websocket"])
        {
            Assert.Equal(isAllowed, !await IsRejectedAsync(app, request, cookie, ("Origin", Site)));
            Assert.True(await IsRejectedAsync(app, request, cookie, ("Origin", Other)));
        }

        static void Allow(CorsPolicyBuilder policy) => policy.WithOrigins(Site).WithMethods("GET", "POST").AllowCredentials();

        void Add(IServiceCollection services)
        {
            services.AddCors(cors => cors.AddPolicy(setup is "default" or "unused" ? cors.DefaultPolicyName : "site", Allow));
            if (setup == "sockets")
                services.Configure<WebSocketOptions>(sockets => sockets.AllowedOrigins.Add(Site));
        }

        void Map(WebApplication web)
        {
            _ = setup switch
            {
                "default" or "endpoint" => web.UseCors(),
                "named" => web.UseCors("site"),
                "inline" => web.UseCors(Allow),
                "public" => web.UseCors(policy => policy.SetIsOriginAllowed(_ => true)),
                "path base" => web.UsePathBase("/base").UseRouting().UseCors("site"),
                _ => web,
            };
            var group = web.MapGroup("/cors").RequireCors("site");
            if (setup == "endpoint")
                _ = (group.MapPresenceHub(), group.MapPresenceSocket());
        }
    }

    [Theory]
    [InlineData("Sec-Fetch-Site", "same-origin", true)]
    [InlineData("Host", "chat.example", true)]
    [InlineData("X-Forwarded-Host", "Chat.example:443, inner", true)]
    [InlineData("Forwarded", "for=192.0.2.1;host=\"chat.example\";proto=https, host=inner", true)]
    [InlineData("Sec-Fetch-Site", "same-site", false)]
    [InlineData("X-Forwarded-Host", "www.chat.example", false)]
    public async Task Behind_a_proxy_a_header_shows_that_a_page_is_our_own(string name, string value, bool isAllowed)
    {
        var app = await StartAsync();

        Assert.Equal(isAllowed, !await IsRejectedAsync(app, Negotiate, await SignInAsync(app), ("Origin", Site), (name, value)));
    }

    /// <summary>Chromium sends no Sec-Fetch-Site with a WebSocket.</summary>
    [Theory]
    [InlineData(Negotiate, "Origin", Site, "empty", true)]
    [InlineData("GET /page", "Referer", $"{Site}/tickets/1", "document", true)]
    [InlineData("GET /page", "Referer", $"{Site}/theme.css", "image", false)]
    public async Task Behind_a_proxy_without_headers_an_earlier_request_of_the_same_browser_shows_the_origin(
        string earlier,
        string name,
        string value,
        string destination,
        bool isAllowed
    )
    {
        var app = await StartAsync();
        var (cookie, otherBrowser) = (await SignInAsync(app), await SignInAsync(app));

        await SendAsync(app, earlier, cookie, SameOrigin, (name, value), ("Sec-Fetch-Dest", destination));

        Assert.Equal(isAllowed, !await IsRejectedAsync(app, "GET /socket/websocket", cookie, ("Origin", Site)));
        Assert.True(await IsRejectedAsync(app, "GET /socket/websocket", otherBrowser, ("Origin", Site)));
    }

    [Fact]
    public async Task Behind_a_proxy_without_headers_every_server_accepts_the_origin_of_the_sign_in_form()
    {
        var (first, second) = (await StartAsync(), await StartAsync());

        var signedIn = await SendAsync(first, "POST /in?user=ann", cookie: null, SameOrigin, ("Origin", Site));

        await ConnectAsync(second, "/hubs/presence", CookieOf(signedIn), origin: Site);
        Assert.True(await IsRejectedAsync(second, Negotiate, CookieOf(signedIn), ("Origin", Other)));
    }

    [Fact]
    public async Task A_token_connects_from_any_origin_unless_it_comes_from_a_cookie()
    {
        var key = new SymmetricSecurityKey(new byte[32]);
        var token = new JsonWebTokenHandler().CreateToken("""{"sub":"ann"}""", new SigningCredentials(key, SecurityAlgorithms.HmacSha256));
        var app = await StartAsync(add: services =>
            services
                .Configure<CookieAuthenticationOptions>("Cookies", cookie => cookie.ForwardAuthenticate = "Bearer")
                .AddAuthentication()
                .AddJwtBearer(bearer =>
                {
                    bearer.TokenValidationParameters = new()
                    {
                        IssuerSigningKey = key,
                        ValidateAudience = false,
                        ValidateIssuer = false,
                        RequireExpirationTime = false,
                    };
                    bearer.Events = new JwtBearerEvents { OnMessageReceived = ReadTokenAsync };
                })
        );

        Assert.False(await IsRejectedAsync(app, $"{Negotiate}?access_token={token}", "theme=dark", ("Origin", Other)));
        Assert.True(await IsRejectedAsync(app, $"{Negotiate}?access_token=invalid", $"jwt={token}", ("Origin", Other)));

        var ofEve = new JsonWebTokenHandler().CreateToken("""{"sub":"eve"}""", new SigningCredentials(key, SecurityAlgorithms.HmacSha256));
        var tab = await ConnectAsync(app, $"/hubs/presence?access_token={ofEve}", $"jwt={token}", origin: Other);
        Assert.Equal("eve", await tab.InvokeAsync<string>("GetPresenceUserId").InTime());

        var (annWithoutId, eveWithoutId) = (TokenWithoutId("ann"), TokenWithoutId("eve"));
        Assert.True(await IsRejectedAsync(app, $"{Negotiate}?access_token={eveWithoutId}", $"jwt={annWithoutId}", ("Origin", Other)));
        Assert.False(await IsRejectedAsync(app, $"{Negotiate}?access_token={eveWithoutId}", "theme=dark", ("Origin", Other)));

        string TokenWithoutId(string login) =>
            new JsonWebTokenHandler().CreateToken(
                $$"""{"login":"{{login}}"}""",
                new SigningCredentials(key, SecurityAlgorithms.HmacSha256)
            );

        static Task ReadTokenAsync(MessageReceivedContext context)
        {
            context.Token = context.Request.Cookies["jwt"] ?? context.Request.Query["access_token"];
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task Every_endpoint_rejects_Basic_authentication_from_another_site_but_not_from_a_native_app()
    {
        var app = await StartAsync(add: BasicAuthentication.AddTo);
        var basic = ("Authorization", BasicAuthentication.For("ann"));

        foreach (var request in Requests)
        {
            foreach (var origin in (string[])[Other, "null", "file://", "chrome-extension://abc", "moz-extension://abc"])
                Assert.True(await IsRejectedAsync(app, request, cookie: null, basic, ("Origin", origin)), $"{request} from {origin}");
            foreach (var origin in (string[])[$"http://{app.Url.Host}", "capacitor://localhost", "app://-"])
                Assert.False(await IsRejectedAsync(app, request, cookie: null, basic, ("Origin", origin)), $"{request} from {origin}");
            Assert.False(await IsRejectedAsync(app, request, cookie: null, basic), request);
        }
    }

    /// <summary>A middleware sets these users. Windows authentication needs no header on a connection that has had one.</summary>
    [Theory]
    [InlineData("Negotiate", "Negotiate YIIGhgYG", true)]
    [InlineData("Negotiate", null, true)]
    [InlineData("NTLM", null, true)]
    [InlineData("own", "Digest username=ann", true)]
    [InlineData("Certificate", null, true)]
    [InlineData("own", "Bearer token", false)]
    [InlineData("own", null, false)]
    public async Task A_user_is_rejected_from_another_site_if_the_browser_has_added_the_credential(
        string type,
        string? header,
        bool isRejected
    )
    {
        var app = await StartAsync(map: web => web.Use(AuthenticateAsync));
        (string, string)[] headers = header is null ? [("Origin", Other)] : [("Origin", Other), ("Authorization", header)];

        Assert.Equal(isRejected, await IsRejectedAsync(app, Negotiate, cookie: null, headers));

        Task AuthenticateAsync(HttpContext context, RequestDelegate next)
        {
            if (type == "Certificate")
                context.Connection.ClientCertificate = new Moq.Mock<X509Certificate2>().Object;
            context.User = new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], type));
            return next(context);
        }
    }

    [Theory]
    [InlineData("cross-site")]
    [InlineData("same-site")]
    public async Task The_browser_reports_another_site_although_the_origin_has_the_host_name(string site)
    {
        var app = await StartAsync();
        var cookie = await SignInAsync(app);

        foreach (var scheme in (string[])["http", "https"])
            Assert.True(await IsRejectedAsync(app, Negotiate, cookie, ("Origin", $"{scheme}://{app.Url.Host}"), ("Sec-Fetch-Site", site)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("Cookies")]
    public async Task A_CORS_policy_allows_its_origin_although_authorization_runs_first(string? scheme)
    {
        var app = await StartAsync(add: services => services.AddCors().AddAuthorization(), map: Map);
        var cookie = await SignInAsync(app);

        await OpenSocketAsync(app, "/secured", cookie, Site);
        await Assert.ThrowsAsync<InvalidOperationException>(() => OpenSocketAsync(app, "/secured", cookie, Other));

        void Map(WebApplication web)
        {
            web.UseCors(policy => policy.WithOrigins(Site).AllowAnyHeader().AllowAnyMethod().AllowCredentials());
            web.MapPresenceHub("/secured").RequireAuthorization(new AuthorizeAttribute { AuthenticationSchemes = scheme });
        }
    }

    [Theory]
    [InlineData(Site, true)]
    [InlineData("*", false)]
    [InlineData(null, false)]
    public async Task The_WebSocket_middleware_allows_only_an_origin_that_it_lists(string? listed, bool isAllowed)
    {
        var sockets = new WebSocketOptions();
        if (listed is not null)
            sockets.AllowedOrigins.Add(listed);
        var app = await StartAsync(map: web => web.UseWebSockets(sockets));
        var cookie = await SignInAsync(app);

        foreach (var path in (string[])["/hubs/presence", "/socket/websocket?vsn=2.0.0"])
            Assert.Equal(isAllowed, await Record.ExceptionAsync(() => OpenSocketAsync(app, path, cookie, Site)) is null);
    }

    [Fact]
    public async Task A_token_beside_a_cookie_connects_from_another_origin_with_only_the_rights_of_the_token()
    {
        var app = await StartAsync(add: Add, map: Map);
        var cookie = await SignInAsync(app, "ann");

        foreach (var user in (string[])["ann", "eve"])
        {
            var tab = await ConnectAsync(app, $"/both?access_token={TestTokens.For(user)}", cookie, origin: Other);
            Assert.Equal(user, await tab.InvokeAsync<string>("GetPresenceUserId").InTime());
        }

        Assert.True(await IsRejectedAsync(app, "POST /both/negotiate?access_token=invalid", cookie, ("Origin", Other)));
        Assert.True(await IsRejectedAsync(app, $"POST /ann/negotiate?access_token={TestTokens.For("eve")}", cookie, ("Origin", Other)));

        static void Add(IServiceCollection services) =>
            services.AddAuthorization().AddAuthentication().AddScheme<AuthenticationSchemeOptions, TestTokens>("token", null);

        static void Map(WebApplication web)
        {
            web.MapPresenceHub("/both").RequireAuthorization(policy => AcceptBoth(policy).RequireAuthenticatedUser());
            web.MapPresenceHub("/ann").RequireAuthorization(policy => AcceptBoth(policy).RequireClaim(ClaimTypes.NameIdentifier, "ann"));
        }

        static AuthorizationPolicyBuilder AcceptBoth(AuthorizationPolicyBuilder policy) =>
            policy.AddAuthenticationSchemes("token", "Cookies");
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task A_cookie_and_another_origin_do_not_remove_a_restriction_that_middleware_has_added(bool isSignedIn, bool addsIdentity)
    {
        var app = await StartAsync(add: Add, map: Map);
        var cookie = isSignedIn ? await SignInAsync(app) : "theme=dark";
        var request = $"POST /both/negotiate?access_token={TestTokens.For("ann")}";

        Assert.True(await IsRejectedAsync(app, request, cookie, ("Origin", Other)));
        (await SendAsync(app, request, cookie: null, ("Origin", Other))).EnsureSuccessStatusCode();

        static void Add(IServiceCollection services) =>
            services.AddAuthorization().AddAuthentication().AddScheme<AuthenticationSchemeOptions, TestTokens>("token", null);

        void Map(WebApplication web)
        {
            web.UseAuthentication().UseAuthorization().Use(SuspendAsync);
            web.MapPresenceHub("/both")
                .RequireAuthorization(policy => policy.AddAuthenticationSchemes("token", "Cookies").RequireAuthenticatedUser());
        }

        Task SuspendAsync(HttpContext context, RequestDelegate next)
        {
            var suspended = new Claim("suspended", "true");
            if (addsIdentity)
                context.User.AddIdentity(new ClaimsIdentity([suspended]));
            else
                context.User.Identities.First().AddClaim(suspended);
            return next(context);
        }
    }

    [Theory]
    [InlineData(StatusCodes.Status429TooManyRequests)]
    [InlineData(StatusCodes.Status503ServiceUnavailable)]
    public async Task Middleware_that_fails_one_request_does_not_allow_another_origin(int status)
    {
        var anonymousRequests = 0;
        var app = await StartAsync(map: web => web.Use(FailOnceAsync));
        var cookie = await SignInAsync(app);

        await Assert.ThrowsAsync<InvalidOperationException>(() => OpenSocketAsync(app, "/hubs/presence", cookie, Other));

        Task FailOnceAsync(HttpContext context, RequestDelegate next)
        {
            var isAnonymousGet = HttpMethods.IsGet(context.Request.Method) && context.Request.Headers.Cookie.Count == 0;
            if (!isAnonymousGet || Interlocked.Increment(ref anonymousRequests) > 1)
                return next(context);

            context.Response.StatusCode = status;
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task The_log_names_the_nginx_variable_that_keeps_the_port()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Cookies");
        var app = await StartAsync(add: services => services.AddSingleton<ILoggerProvider>(log));

        await SendAsync(app, Negotiate, await SignInAsync(app), ("Origin", "http://chat.example:8080"), ("Host", "chat.example"));

        Assert.Contains("$http_host", Assert.Single(log.Entries).Text, StringComparison.Ordinal);
    }

    private static async Task OpenSocketAsync(HubApp app, string path, string cookie, string origin)
    {
        Dictionary<string, string> headers = new() { ["Cookie"] = cookie, ["Origin"] = origin };
        using var socket = await InMemoryServers.ConnectAsync(new Uri(app.Url, path), [], headers, default).InTime();
    }

    private static async Task<bool> IsRejectedAsync(HubApp app, string request, string? cookie, params (string, string)[] headers)
    {
        using var response = await SendAsync(app, request, cookie, headers);
        return response.StatusCode == HttpStatusCode.Forbidden
            && (await response.Content.ReadAsStringAsync()).Contains("origin", StringComparison.Ordinal);
    }
}
