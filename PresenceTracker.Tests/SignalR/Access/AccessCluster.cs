using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Two nodes with every endpoint, bearer tokens and an API key, and the users who have access.</summary>
public abstract class AccessCluster : IAsyncLifetime
{
    public const string ApiKey = "secret";

    internal FakeTimeProvider Time { get; } = TestTokens.NewClock();

    internal Members Members { get; } = new();

    /// <summary>The node that moderators and publishers use.</summary>
    internal WebServer Moderator { get; private protected set; } = null!;

    /// <summary>The node that clients connect to.</summary>
    internal WebServer Edge { get; private protected set; } = null!;

    /// <summary>The routes that no user can call.</summary>
    internal abstract IEnumerable<string> OperatorRoutes { get; }

    internal abstract IEnumerable<AccessRow> Rows { get; }

    /// <summary>Where Supabase clients connect.</summary>
    internal virtual string SupabasePath => "/socket";

    /// <summary>Whether rights come from the token, so that the server cannot learn that they have changed.</summary>
    internal virtual bool RightsAreInTokens => false;

    public abstract Task InitializeAsync();

    public virtual async Task DisposeAsync()
    {
        await Edge.DisposeAsync();
        await Moderator.DisposeAsync();
    }

    /// <returns>The token that the user would get now; empty if none.</returns>
    internal abstract string TokenOf(Visitor visitor);

    /// <summary>What a browser adds to each of the user's requests.</summary>
    internal virtual Dictionary<string, string> HeadersOf(Visitor visitor) => [];

    /// <returns>A token with which a hub connection starts, before SignalR refreshes it; null for no refresh.</returns>
    internal virtual string? FirstTokenOf(Visitor visitor) => null;

    internal virtual BlazorPage NewPage(Visitor visitor) => throw new NotSupportedException("This cluster serves no Blazor pages.");
}

/// <summary>An application whose authorizer looks up its members.</summary>
public class ApplicationCluster : AccessCluster
{
    /// <summary>The Blazor application of the edge node.</summary>
    internal ServiceProvider Pages { get; private set; } = null!;

    internal override IEnumerable<string> OperatorRoutes => AccessTable.OperatorRoutes;

    internal override IEnumerable<AccessRow> Rows => AccessTable.Rows;

    public override async Task InitializeAsync()
    {
        var moderator = await HubApp.StartAsync("presence.leave-grace = 1 h");
        Moderator = moderator;
        Edge = await HubApp.StartAsync(
            "presence.leave-grace = 1 h",
            moderator,
            authorizer: Members,
            map: app =>
            {
                app.MapPresencePage();
                app.MapPresenceBroadcast();
            },
            configure: Configure,
            add: services =>
            {
                services.AddSingleton<TimeProvider>(Time).Configure<PresenceApiOptions>(api => api.ApiKey = ApiKey);
                TestTokens.AddTo(services);
            }
        );
        StartPages();
    }

    public override async Task DisposeAsync()
    {
        await Pages.DisposeAsync();
        await base.DisposeAsync();
    }

    internal override string TokenOf(Visitor visitor) => visitor.User is null ? "" : TestTokens.For(visitor.User, visitor.Expiry);

    internal override BlazorPage NewPage(Visitor visitor) => new(Pages, visitor.Expiry <= Time.GetUtcNow() ? null : visitor.User);

    protected void StartPages()
    {
        Edge.Services.GetRequiredService<LazyPresenceApi>().Build();
        var pages = new ServiceCollection().AddLogging().AddSingleton(Edge.Tracker).AddSingleton<IPresenceAuthorizer>(Members);
        pages.Configure<PresenceHubOptions>(Configure).AddServerSideBlazor().AddPresence();
        pages.AddSingleton(Edge.Services.GetRequiredService<SignOuts>());
        Pages = pages.BuildServiceProvider();
    }

    protected virtual void Configure(PresenceHubOptions options)
    {
        options.CountInterval = TimeSpan.FromMilliseconds(20);
        options.RenewTokensInPlace = true;

        // Members send without having joined.
        options.AllowOtherKeys = true;
    }
}

/// <summary>Allows everything to members who have not signed out, and nothing to others.</summary>
internal sealed class Members : IPresenceAuthorizer
{
    private readonly ConcurrentDictionary<string, PresenceAccess> _users = new();

    /// <summary>Named after the user, or "hidden from" and the user.</summary>
    public AnswerGates Gates { get; } = new();

    public ConcurrentDictionary<string, IReadOnlyCollection<string>> HiddenKeys { get; } = new();

    public void Add(string user) => _users[user] = PresenceAccess.Allowed;

    public void Remove(string user) => _users.TryRemove(user, out _);

    public void SignOut(string user) => _users[user] = PresenceAccess.Refused("Sign in again.", PresenceErrorCode.Unauthenticated);

    public bool Has(string user) => _users.GetValueOrDefault(user) == PresenceAccess.Allowed;

    public bool HasSignedOut(string user) => _users.ContainsKey(user) && !Has(user);

    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        Of(caller);

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) => Of(caller);

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => Of(caller);

    public ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => Of(caller);

    public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        Gates.PassAsync($"hidden from {caller.UserId}", HiddenKeys.GetValueOrDefault(caller.UserId ?? "", []));

    private ValueTask<PresenceAccess> Of(PresenceCaller caller) =>
        Gates.PassAsync(caller.UserId ?? "", _users.GetValueOrDefault(caller.UserId ?? "") ?? PresenceAccess.Refused("Members only."));
}

/// <summary>Bearer tokens of the form <c>user~expiry~role</c>. Like JwtBearer, the scheme allows for some clock skew.</summary>
internal sealed class TestTokens(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
{
    public static readonly TimeSpan ClockSkew = TimeSpan.FromSeconds(2);

    /// <summary>
    /// At a whole second, like the expiry of a ticket. Ahead of the real time, so that SignalR's own timer closes nothing.
    /// </summary>
    public static FakeTimeProvider NewClock() => new(new DateTimeOffset(DateTime.UtcNow.Date.AddDays(2)));

    public static void AddTo(IServiceCollection services) =>
        services.AddAuthentication("token").AddScheme<AuthenticationSchemeOptions, TestTokens>("token", null);

    public static string For(string user, DateTimeOffset? expiry = null, string role = "guest") =>
        $"{user}~{(expiry ?? DateTimeOffset.UtcNow.AddYears(1)).ToUnixTimeMilliseconds()}~{role}";

    protected override Task<AuthenticateResult> HandleAuthenticateAsync()
    {
        var token = Request.Headers.Authorization.ToString().Split(' ') is ["Bearer", var sent] ? sent : $"{Request.Query["access_token"]}";
        if (token.Split('~') is not [var user, var expiry, var role])
            return Task.FromResult(AuthenticateResult.NoResult());

        var properties = new AuthenticationProperties { ExpiresUtc = DateTimeOffset.FromUnixTimeMilliseconds(long.Parse(expiry)) };
        var identity = new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user), new Claim(ClaimTypes.Role, role)], Scheme.Name);
        return Task.FromResult(
            properties.ExpiresUtc + ClockSkew <= TimeProvider.GetUtcNow()
                ? AuthenticateResult.Fail("The token has expired.")
                : AuthenticateResult.Success(new AuthenticationTicket(new ClaimsPrincipal(identity), properties, Scheme.Name))
        );
    }
}
