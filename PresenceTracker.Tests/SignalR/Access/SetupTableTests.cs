using System.Security.Claims;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

public enum AccessSetup
{
    NoIdentity,
    NoIdentityWithRooms,
    ApiKey,
    NamedTopics,
    PublicTopicsAndStatus,
    AnonymousAllowed,
    TopicRule,
    JoinRule,
    ListRule,
    OverridesWithoutBaseMethods,
    RefreshedToken,
    Cookie,
    CookieFromAnotherSite,
    Basic,
    BasicFromAnotherSite,
}

/// <summary>
/// Every row of <see cref="AccessTable"/>, in each way to set up an application, for an anonymous caller, a user who is not a member and
/// a member. Each of them tries a topic that the application's rule names, and another one.
/// </summary>
public sealed class SetupTableTests : WebServerTest
{
    private static readonly string[] Named = ["room:named*", "realtime:named*"];

    // R: read the topic. W: join it and send. S: see a user's status. r and w: the same on a Blazor page, whose code names the topic.
    // The columns are the anonymous caller, the other user and the member, each in the named topic and then in the other one.
    private static readonly Dictionary<AccessSetup, string[]> Rights = new()
    {
        [AccessSetup.NoIdentity] = ["RWSrw", "RWSrw", "RWSrw", "RWSrw", "RWSrw", "RWSrw"],
        [AccessSetup.NoIdentityWithRooms] = ["RWSrw", "Srw", "RWSrw", "Srw", "RWSrw", "Srw"],
        [AccessSetup.ApiKey] = ["", "", "rw", "rw", "rw", "rw"],
        [AccessSetup.NamedTopics] = ["", "", "RWrw", "rw", "RWrw", "rw"],
        [AccessSetup.PublicTopicsAndStatus] = ["Rr", "", "RWSrw", "Srw", "RWSrw", "Srw"],
        [AccessSetup.AnonymousAllowed] = ["Rrw", "rw", "RWrw", "rw", "RWrw", "rw"],
        [AccessSetup.TopicRule] = ["", "", "", "", "RWrw", ""],
        [AccessSetup.JoinRule] = ["", "", "", "", "RWrw", ""],
        [AccessSetup.ListRule] = ["", "", "", "", "RWrw", ""],
        [AccessSetup.OverridesWithoutBaseMethods] = ["", "", "RWSrw", "RWSrw", "RWSrw", "RWSrw"],
        [AccessSetup.RefreshedToken] = ["", "", "", "", "RW", ""],
        [AccessSetup.Cookie] = ["", "", "", "", "RWrw", ""],
        [AccessSetup.CookieFromAnotherSite] = ["", "", "", "", "rw", ""],
        [AccessSetup.Basic] = ["", "", "", "", "RWrw", ""],
        [AccessSetup.BasicFromAnotherSite] = ["", "", "", "", "rw", ""],
    };

    public static TheoryData<AccessSetup> Setups => [.. Enum.GetValues<AccessSetup>()];

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Each_caller_gets_exactly_what_the_setup_grants(AccessSetup setup)
    {
        var cluster = new Application(setup);
        await cluster.InitializeAsync();
        DisposeAfterTest(cluster.Edge);
        var columns = from user in (string?[])[null, "other", "member"] from topic in (string[])["named", "unnamed"] select (user, topic);
        List<string?> failures = [];

        foreach (var (column, (user, topic)) in columns.Index())
        {
            var cells = cluster.Rows.Select(
                (row, index) =>
                {
                    var name = $"{column}-{index:00}";
                    var visitor = new Visitor(cluster, $"{row.TopicPrefix}{topic}-{name}", user is null ? null : $"{user}-{name}");
                    var rights = Rights[setup][column];
                    return TryAsync(row, visitor, IsGranted(cluster, row, rights), mayRead: row.IsTopicScoped && rights.Contains('R'));
                }
            );
            failures.AddRange(await Task.WhenAll(cells));
        }

        Assert.True(failures.TrueForAll(failure => failure is null), string.Join('\n', failures.OfType<string>()));
        foreach (var route in cluster.OperatorRoutes)
        {
            foreach (var user in (string?[])[null, "other", "member"])
            {
                await using var probe = new HttpProbe(route);
                await probe.OpenAsync(new Visitor(cluster, "room:named", user));
                Assert.Equal((route, "Unauthenticated"), (route, probe.Code));
            }
        }
    }

    private static bool IsGranted(Application cluster, AccessRow row, string rights) =>
        row switch
        {
            { Route: AccessRow.Blazor } => rights.Contains(row.Kind == "join" ? 'w' : 'r'),

            // Without an API key, every HTTP caller in Development sends as a backend.
            { NeedsPresence: true } when !cluster.HasApiKey => true,

            // These routes reveal the names of topics, so only a rule for listing can stand in for the API key.
            { Route: "GET /api/events" or "GET /api/keys/{key}" } when cluster is { HasApiKey: true, HasRuleForListing: false } => false,
            { IsTopicScoped: false } => rights.Contains('S'),
            _ => rights.Contains(row.Joins || row.Route.StartsWith("POST ", StringComparison.Ordinal) ? 'W' : 'R'),
        };

    /// <returns>What went wrong; null if the outcome is the expected one.</returns>
    private static async Task<string?> TryAsync(AccessRow row, Visitor visitor, bool isGranted, bool mayRead)
    {
        var tracker = visitor.Server.Tracker;
        await tracker.TrackAsync(visitor.Topic, visitor.MarkerKey(0), Owner.Connection("marks"));
        if (row.NeedsPresence)
            await tracker.TrackAsync(visitor.Topic, visitor.Key, Owner.Connection("backend"));

        await using var probe = row.NewProbe();
        await probe.OpenAsync(visitor);

        var hasLeaked =
            (!mayRead && probe.Received.Contains(visitor.MarkerKey(0), StringComparison.Ordinal))
            || (!row.NeedsPresence && tracker.List(visitor.Topic).KeyCount > 1);
        var isRejected = probe.Code is "Unauthenticated" or "Forbidden" or Probe.NoCode && !hasLeaked;
        return (isGranted ? probe.Code is null : isRejected)
            ? null
            : $"{row.Route} {row.Kind}: {visitor.Key} in {visitor.Topic} got {probe.Code ?? "access"}.";
    }

    private static bool IsMember(string? user) => user?.StartsWith("member", StringComparison.Ordinal) == true;

    private static bool IsNamed(string topic) => topic.Contains(":named", StringComparison.Ordinal);

    private static bool IsMember(PresenceCaller caller, string topic) => IsMember(caller.UserId) && IsNamed(topic);

    private static ValueTask<PresenceAccess> AllowMembers(PresenceCaller caller, string topic) =>
        new(IsMember(caller, topic) ? PresenceAccess.Allowed : PresenceAccess.Refused("Members only."));

    private sealed class Application(AccessSetup setup) : AccessCluster
    {
        public bool HasRuleForListing => setup is AccessSetup.ListRule or AccessSetup.OverridesWithoutBaseMethods;

        public bool HasApiKey => setup >= AccessSetup.ApiKey;

        internal override IEnumerable<string> OperatorRoutes => HasApiKey && !IsFromAnotherSite ? AccessTable.OperatorRoutes : [];

        internal override IEnumerable<AccessRow> Rows =>
            AccessTable.RowsWithPresentSenders.DistinctBy(row => (row.Route, row.Kind.Split(" over ")[0]));

        private bool HasTokens => setup is > AccessSetup.ApiKey and < AccessSetup.Cookie;

        private bool HasCookies => setup is AccessSetup.Cookie or AccessSetup.CookieFromAnotherSite;

        private bool HasBasic => setup is AccessSetup.Basic or AccessSetup.BasicFromAnotherSite;

        private bool IsFromAnotherSite => setup is AccessSetup.CookieFromAnotherSite or AccessSetup.BasicFromAnotherSite;

        public override async Task InitializeAsync() => Moderator = Edge = await DefaultsApp.StartAsync(Add, Map, "http://127.0.0.1:0");

        internal override string TokenOf(Visitor visitor) =>
            HasTokens && visitor.User is { } user ? TestTokens.For(user, role: IsMember(user) ? "member" : "other") : "";

        // The first token has the other role, and expires earlier.
        internal override string? FirstTokenOf(Visitor visitor) =>
            setup == AccessSetup.RefreshedToken && visitor.User is { } user
                ? TestTokens.For(user, DateTimeOffset.UtcNow.AddDays(1), role: IsMember(user) ? "other" : "member")
                : null;

        internal override Dictionary<string, string> HeadersOf(Visitor visitor)
        {
            if (visitor.User is not { } user || !(HasCookies || HasBasic))
                return [];

            return new()
            {
                ["Origin"] = IsFromAnotherSite ? "https://other.example" : Edge.Url.GetLeftPart(UriPartial.Authority),
                [HasCookies ? "Cookie" : "Authorization"] = HasCookies ? CookieOf(user) : BasicAuthentication.For(user),
            };
        }

        internal override BlazorPage NewPage(Visitor visitor) => new(Edge.Services, visitor.User);

        private string CookieOf(string user)
        {
            var options = Edge.Services.GetRequiredService<IOptionsMonitor<CookieAuthenticationOptions>>().Get("Cookies");
            var principal = new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, user)], "password"));
            return $"{options.Cookie.Name}={options.TicketDataFormat.Protect(new(principal, "Cookies"))}";
        }

        private void Map(WebApplication app)
        {
            app.MapPresenceHub("/hubs/presence", options => options.EnableAuthenticationRefresh = setup == AccessSetup.RefreshedToken);
            app.MapPresenceSocket();
            app.MapPresenceBroadcast();
            app.MapPresenceApi();
            app.MapPresencePage();
        }

        private void Add(WebApplicationBuilder builder)
        {
            var services = builder.Services;
            builder.Environment.EnvironmentName = HasApiKey ? Environments.Production : Environments.Development;
            services.AddPresenceApi(api => api.ApiKey = HasApiKey ? ApiKey : null).AddServerSideBlazor().AddPresence();
            var signalR = services.AddSignalR().AddPresence(Configure);
            if (HasTokens)
                TestTokens.AddTo(services);
            if (HasBasic)
                BasicAuthentication.AddTo(services);
            if (HasCookies)
                services.AddAuthentication().AddCookie(cookie => cookie.DataProtectionProvider = new EphemeralDataProtectionProvider());
            if (setup == AccessSetup.NoIdentityWithRooms)
            {
                signalR.AddPresenceRooms<FirstHub, FirstMeta>(rooms => rooms.TopicPrefix = "room:unnamed");
                signalR.AddPresenceRooms<SecondHub, SecondMeta>(rooms => rooms.TopicPrefix = "realtime:unnamed");
            }

            _ = setup switch
            {
                AccessSetup.TopicRule or >= AccessSetup.Cookie => services.AddPresenceAuthorizer<TopicRule>(),
                AccessSetup.JoinRule => services.AddPresenceAuthorizer<JoinRule>(),
                AccessSetup.ListRule => services.AddPresenceAuthorizer<ListRule>(),
                AccessSetup.OverridesWithoutBaseMethods => services.AddPresenceAuthorizer<ForgetfulRules>(),
                AccessSetup.RefreshedToken => services.AddPresenceAuthorizer<RoleRule>(),
                _ => services,
            };
        }

        private void Configure(PresenceHubOptions options)
        {
            options.RenewTokensInPlace = true;
            if (setup is >= AccessSetup.ApiKey and <= AccessSetup.AnonymousAllowed)
                options.AllowTopics(Named);
            if (setup == AccessSetup.PublicTopicsAndStatus)
                options.AllowAnonymousReads(Named).AllowStatus();
            if (setup == AccessSetup.AnonymousAllowed)
                options.AllowAnonymous = true;
        }
    }

    private sealed class FirstHub : Hub;

    private sealed class SecondHub : Hub;

    private sealed record FirstMeta;

    private sealed record SecondMeta;

    private sealed class TopicRule : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            AllowMembers(caller, topic);
    }

    // A Blazor page of this table has no token, and so no role.
    private sealed class RoleRule : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(caller.User!.IsInRole("member") && IsNamed(topic) ? PresenceAccess.Allowed : PresenceAccess.Refused("Members only."));
    }

    // Each rule is about something else than the caller, as a limit on seats is.
    private sealed class ForgetfulRules : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(PresenceAccess.Allowed);

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(PresenceAccess.Allowed);

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken token
        ) => new(PresenceAccess.Allowed);
    }

    private sealed class JoinRule : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            IsMember(caller, topic) ? base.MayJoinAsync(caller, topic, key, token) : AllowMembers(caller, topic);
    }

    private sealed class ListRule : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            AllowMembers(caller, topic);
    }
}
