using System.Security.Claims;
using Microsoft.AspNetCore.Authentication.Google;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.Docs;

/// <summary>The authorizers of the manual, compiled from their pages.</summary>
public sealed class AuthorizerGuideTests : WebServerTest
{
    private const string Email = "ann@example.org";

    [Fact]
    public async Task The_first_example_admits_only_members_under_their_own_ID()
    {
        var app = await StartAsync(Authorization("RoomRules"), new AppDb.Member(Room, "ann"));
        var (ann, bob) = (await ConnectAsync(app, "ann"), await ConnectAsync(app, "bob"));

        await ann.AssertRejectedAsync("the key must be the user id", "Join", Room, "bob", new { });
        await ann.JoinAsync(Room, "ann");
        await ann.CallAsync("SendToTopic", Room, "new_msg", "hello");
        await bob.AssertRejectedAsync("not a member", "Join", Room, "bob", new { });
        await bob.AssertRejectedAsync("not a member", "Watch", Room);
        await bob.AssertRejectedAsync("not a member", "ListenToTopic", Room);
        await bob.AssertRejectedAsync("status", "IsOnline", (object)new[] { "ann" });
        await bob.AssertRejectedAsync("status", "SecondsSinceSeen", (object)new[] { "ann" });
    }

    [Fact]
    public async Task A_policy_restricts_its_topics_and_no_others()
    {
        var app = await StartAsync(Authorization("IAuthorizationService"));
        var (staff, bob) = (await ConnectAsync(app, "staff"), await ConnectAsync(app, "bob"));

        await staff.JoinAsync("staff:1", "staff");
        await bob.JoinAsync(Room, "bob");
        await bob.AssertRejectedAsync("Staff only.", "Watch", "staff:1");
    }

    [Fact]
    public async Task The_stamped_name_is_not_the_email_address_that_Identity_uses_as_a_name()
    {
        var app = await StartAsync(Example.InGuide("enrichment.md")[0]);

        await (await ConnectAsync(app, "ann")).JoinAsync(Room, "ann", new { name = "forged" });

        Assert.Equal("""{"name":"Ann Lee"}""", $"{Assert.Single(app.Tracker.List(Room)).Meta}");
    }

    [Fact]
    public async Task The_Google_example_creates_the_name_and_picture_claims()
    {
        var app = await StartAsync(Example.InGuide("enrichment.md").Single(example => example.Text.Contains("AddGoogle")));
        var google = app.Services.GetRequiredService<IOptionsMonitor<GoogleOptions>>().Get(GoogleDefaults.AuthenticationScheme);
        var (profile, user) = (
            new
            {
                sub = "1",
                name = "Ann Lee",
                picture = "https://images.example/ann",
            },
            new ClaimsIdentity()
        );

        foreach (var action in google.ClaimActions)
            action.Run(JsonSerializer.SerializeToElement(profile), user, GoogleDefaults.AuthenticationScheme);

        Assert.Equal((profile.name, profile.picture), (user.FindFirst("name")?.Value, user.FindFirst("picture")?.Value));
    }

    [Fact]
    public async Task A_client_cannot_forge_a_stamped_role()
    {
        var app = await StartAsync(Authorization("StampMetaAsync"));

        await (await ConnectAsync(app, "ann")).JoinAsync(Room, "ann", new { isStaff = true });

        Assert.Equal("""{"isStaff":false}""", $"{Assert.Single(app.Tracker.List(Room)).Meta}");
    }

    [Fact]
    public void No_example_or_sample_reads_the_name_of_an_identity_or_creates_a_scope()
    {
        var samples = Repository.SourceFiles().Where(file => file.StartsWith("samples/", StringComparison.Ordinal));
        var code = Example.All.Select(example => example.Text).Concat(samples.Select(file => Repository.Read(file)));

        Assert.All(code, text => Assert.DoesNotMatch(@"Identity[?!]?\.Name|IServiceScopeFactory", text));
    }

    [Fact]
    public async Task A_message_rule_keeps_the_rules_of_the_token()
    {
        var app = await StartAsync(Example.In("docs/reference/user-tokens.md").Last(example => example.Language == "csharp"));
        var ann = await ConnectAsync(app, "ann");

        await ann.JoinAsync(Room, "ann", new { role = "admin" });
        await ann.CallAsync("SendToTopic", Room, "new_msg", "hello");

        Assert.Equal("""{"role":"guest"}""", $"{Assert.Single(app.Tracker.List(Room)).Meta}");
        await ann.AssertRejectedAsync("The token does not allow", "Watch", "room:2");
        await ann.AssertRejectedAsync("Only moderators", "SendToTopic", Room, "announcement", "hello");
    }

    [Fact]
    public async Task The_privacy_rules_hide_invisible_and_blocking_users()
    {
        var example = Example.InGuide("invisible-and-blocked-users.md")[0];
        var app = await StartAsync(example, new AppDb.User("bob", "Bob", AppearsOffline: true), new AppDb.Block("cat", "ann"));
        foreach (var user in (string[])["bob", "cat", "dan"])
            await (await ConnectAsync(app, user)).JoinAsync(Room, user);

        Assert.Equal(["dan"], (await app.GetAsync(WebServer.PathOf(Room, "presences?user=ann"))).Select(entry => entry.Key));
        await Problem.AssertAsync(await app.Http.GetAsync(WebServer.PathOf(Room, "presences")), HttpStatusCode.Unauthorized);
    }

    [Fact]
    public async Task The_friends_rules_let_a_user_publish_and_watch_only_friends()
    {
        var example = Example.InGuide("friends.md").Single(example => example.Text.Contains("FriendsOnly"));
        var ann = await ConnectAsync(await StartAsync(example, new AppDb.Friendship("ann", "bob")), "ann");

        await ann.CallAsync("TrackPresence", "online", "ann", new { });
        await ann.CallAsync("IsOnline", (object)new[] { "bob" });
        await ann.AssertRejectedAsync("Only friends", "IsOnline", (object)new[] { "bob", "cat" });
        await ann.AssertRejectedAsync("only selected keys", "Watch", "online");
    }

    private static Example Authorization(string word) => Example.InGuide("authorization.md").First(example => example.Text.Contains(word));

    private static void SignIn(WebApplication app) =>
        app.Use(
            (context, next) =>
            {
                if (context.Request.Query["user"] is [{ } user])
                {
                    Claim[] claims =
                    [
                        new(ClaimTypes.NameIdentifier, user),
                        new(ClaimTypes.Role, user),
                        new(ClaimTypes.Name, Email),
                        new("name", "Ann Lee"),
                        new("presence", """{"join":["room:1"],"meta":{"role":"guest"}}"""),
                    ];
                    context.User = new(new ClaimsIdentity(claims, "query"));
                }

                return next(context);
            }
        );

    private async Task<SignalRClient> ConnectAsync(HubApp app, string user) =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Hub, $"?user={user}")));

    private async Task<HubApp> StartAsync(Example example, params object[] rows)
    {
        var db = DisposeAfterTest(await AppDb.CreateAsync(rows));
        var snippet = example with { Text = example.Text.Replace("builder.Services", "services") };
        var run = Snippets.Compile([snippet], "IServiceCollection services").GetTypes().Single(type => type.Name == Snippets.NameOf(0));
        var add = run.GetMethod("RunAsync")!.CreateDelegate<Func<IServiceCollection, Task>>();
        var hasRules = example.Text.Contains("AddPresenceAuthorizer");
        return DisposeAfterTest(await HubApp.StartAsync(url: null, add: Add, map: SignIn, validatesServices: true, opensAccess: !hasRules));

        void Add(IServiceCollection services)
        {
            // On a busy machine, compiling the first EF Core query can outlast the timeout of an access check.
            services.AddSingleton<TimeProvider>(new FakeTimeProvider());
            TestTokens.AddTo(services);
            Assert.True(add(db.AddTo(services)).IsCompletedSuccessfully);
        }
    }
}
