using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Identity;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Moq;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Support;

/// <summary>The variants of <see cref="SignInApp"/>.</summary>
[Flags]
public enum SignInSetup
{
    None = 0,
    TicketStore = 1,

    /// <summary>Users sign in at a mock provider, instead of with ASP.NET Core Identity.</summary>
    OpenIdConnect = 2,

    /// <summary>As in the Identity template, which calls <c>UseRouting</c> but not <c>UseAuthentication</c>.</summary>
    AuthenticatesBeforeRouting = 4,

    PresenceAddedFirst = 8,
}

/// <summary>An application with ASP.NET Core's authentication handlers, a fake clock, and a sliding cookie of 16 seconds.</summary>
internal sealed class SignInApp : WebServer
{
    private static readonly SymmetricSecurityKey ProviderKey = new(new byte[32]);

    private SignInApp(WebApplication app)
        : base(app) { }

    public IdentityUser Ann => Services.GetRequiredService<IdentityUser>();

    /// <summary>The path of each request that has started a sign-in with OpenID Connect.</summary>
    public ConcurrentQueue<PathString> StartedSignIns => Services.GetRequiredService<ConcurrentQueue<PathString>>();

    public static async Task<SignInApp> StartAsync(
        SignInSetup setup,
        string? url = null,
        Action<IServiceCollection>? add = null,
        Action<WebApplication>? map = null
    )
    {
        var builder = NewBuilder("akka.loglevel = WARNING, presence.leave-grace = 1 m\n", first: null, url);
        var services = builder.Services;

        // A ticket's times are whole seconds, and a browser compares a cookie's expiry with the real time.
        var now = DateTimeOffset.FromUnixTimeSeconds(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds());
        services.AddSingleton<TimeProvider>(new FakeTimeProvider(now)).AddSingleton(new ConcurrentQueue<PathString>());
        services.AddAuthorization().AddDataProtection().UseEphemeralDataProtectionProvider();
        if (setup.HasFlag(SignInSetup.PresenceAddedFirst))
            services.AddPresenceApi().AddSignalR().AddPresence();
        AddAuthentication(services, setup);
        HubApp.OpenAccess(services);
        add?.Invoke(services);
        if (!setup.HasFlag(SignInSetup.PresenceAddedFirst))
            services.AddPresenceApi().AddSignalR().AddPresence();

        var app = builder.Build();
        if (setup.HasFlag(SignInSetup.AuthenticatesBeforeRouting))
            app.UseStatusCodePagesWithReExecute("/me").UseRouting().UseAuthorization();
        MapEndpoints(app);
        map?.Invoke(app);
        await app.StartAsync().InTime();
        var started = new SignInApp(app);
        await started.Tracker.Ready.InTime();
        return started;
    }

    public void Advance(int seconds) =>
        ((FakeTimeProvider)Services.GetRequiredService<TimeProvider>()).Advance(TimeSpan.FromSeconds(seconds));

    private static void MapEndpoints(WebApplication app)
    {
        var secured = app.MapGroup("").RequireAuthorization();
        secured.MapPresenceHub();
        secured.MapHub<DerivedHub>("/derived");
        secured.MapHub<OwnHub>("/own");
        secured.MapPresenceSocket();
        secured.MapGet("/me", context => context.Response.WriteAsync(context.User.FindFirstValue(ClaimTypes.NameIdentifier)!));
        app.MapGet("/provider", ShowProviderPageAsync);
        app.MapGet("/Account/Login", context => ShowFormAsync(context, "/Account/Login", fields: ""));
        app.MapPost("/Account/Login", context =>
            context
                .RequestServices.GetRequiredService<SignInManager<IdentityUser>>()
                .SignInAsync(
                    context.RequestServices.GetRequiredService<IdentityUser>(),
                    new AuthenticationProperties { RedirectUri = "/me" }
                )
        );
    }

    private static void AddAuthentication(IServiceCollection services, SignInSetup setup)
    {
        if (setup.HasFlag(SignInSetup.OpenIdConnect))
            AddOpenIdConnect(services);
        else
            AddIdentity(services);
        services.PostConfigureAll<CookieAuthenticationOptions>(cookie =>
        {
            cookie.ExpireTimeSpan = TimeSpan.FromSeconds(16);
            cookie.SessionStore = setup.HasFlag(SignInSetup.TicketStore) ? new TicketStore() : null;
        });
    }

    private static void AddIdentity(IServiceCollection services)
    {
        var ann = new IdentityUser("ann") { Id = "ann" };
        var users = new Mock<IUserSecurityStampStore<IdentityUser>>();
        users.Setup(store => store.FindByIdAsync(ann.Id, It.IsAny<CancellationToken>())).ReturnsAsync(ann);
        users.Setup(store => store.GetUserIdAsync(ann, It.IsAny<CancellationToken>())).ReturnsAsync(ann.Id);
        users.Setup(store => store.GetUserNameAsync(ann, It.IsAny<CancellationToken>())).ReturnsAsync(ann.UserName);
        users.Setup(store => store.GetSecurityStampAsync(ann, It.IsAny<CancellationToken>())).ReturnsAsync(() => ann.SecurityStamp);
        services.AddAuthentication(IdentityConstants.ApplicationScheme).AddIdentityCookies();
        services.AddSingleton(ann).AddSingleton<IUserStore<IdentityUser>>(users.Object).AddIdentityCore<IdentityUser>().AddSignInManager();
        services.Configure<SecurityStampValidatorOptions>(options => options.ValidationInterval = TimeSpan.FromSeconds(1));
    }

    private static void AddOpenIdConnect(IServiceCollection services) =>
        services
            .AddAuthentication(options =>
            {
                options.DefaultScheme = CookieAuthenticationDefaults.AuthenticationScheme;
                options.DefaultChallengeScheme = OpenIdConnectDefaults.AuthenticationScheme;
            })
            .AddCookie()
            .AddOpenIdConnect(options =>
            {
                options.ClientId = "app";
                options.Configuration = new() { Issuer = "provider", SigningKeys = { ProviderKey } };
                options.Events.OnRedirectToIdentityProvider = context =>
                {
                    context.HttpContext.RequestServices.GetRequiredService<ConcurrentQueue<PathString>>().Enqueue(context.Request.Path);
                    context.ProtocolMessage.IssuerAddress = $"http://{context.Request.Host}/provider";
                    return Task.CompletedTask;
                };
            });

    private static Task ShowProviderPageAsync(HttpContext context)
    {
        var query = context.Request.Query;
        var token = new JsonWebTokenHandler().CreateToken(
            new SecurityTokenDescriptor
            {
                Issuer = "provider",
                Audience = "app",
                Subject = new([new Claim("sub", "ann"), new Claim("nonce", query["nonce"]!)]),
                SigningCredentials = new(ProviderKey, SecurityAlgorithms.HmacSha256),
            }
        );
        return ShowFormAsync(context, "/signin-oidc", $"<input name=id_token value={token}><input name=state value={query["state"]}>");
    }

    private static Task ShowFormAsync(HttpContext context, string action, string fields) =>
        Results.Content($"<form method=post action={action}>{fields}<button>Sign in</button></form>", "text/html").ExecuteAsync(context);

    private sealed class OwnHub : Hub;

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence)
    {
        public int Measure(string text) => Context.UserIdentifier is null ? 0 : text.Length;
    }

    private sealed class TicketStore : ITicketStore
    {
        private readonly ConcurrentDictionary<string, byte[]> _tickets = new();

        public async Task<string> StoreAsync(AuthenticationTicket ticket)
        {
            var key = $"{Guid.NewGuid()}";
            await RenewAsync(key, ticket);
            return key;
        }

        public Task RenewAsync(string key, AuthenticationTicket ticket) =>
            Task.FromResult(_tickets[key] = TicketSerializer.Default.Serialize(ticket));

        public Task<AuthenticationTicket?> RetrieveAsync(string key) =>
            Task.FromResult(_tickets.TryGetValue(key, out var stored) ? TicketSerializer.Default.Deserialize(stored) : null);

        public Task RemoveAsync(string key) => Task.FromResult(_tickets.TryRemove(key, out _));
    }
}
