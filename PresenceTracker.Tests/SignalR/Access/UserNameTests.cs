using System.Security.Claims;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary><c>UseUserName</c> and <c>UseUserAvatar</c> on every endpoint.</summary>
public sealed class UserNameTests : SessionTest
{
    private const string Forged = """{"name":"Boss","NAME":"Boss","avatar":"/boss.png","page":1}""";
    private const string Stamped = """{"page":1,"name":"Dr. bob"}""";

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task The_selected_fields_replace_those_of_a_client_and_null_removes_one(ClientProtocol protocol)
    {
        await StartAsync(UseProfile);
        var bob = await ConnectAsync(protocol, "bob", A);
        await HasMetaAsync("bob", """{"name":"Dr. bob"}""");

        await bob.SucceedsAsync(bob.UpdateAsync(A, JsonElement.Parse(Forged)));

        await HasMetaAsync("bob", Stamped);
    }

    [Fact]
    public async Task An_anonymous_client_and_a_field_without_a_selector_keep_their_values()
    {
        await StartAsync(options =>
        {
            options.UseUserAvatar(_ => "/bob.png");
            HubApp.TrustAuthorizer(options);
        });
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob", A);

        await bob.SucceedsAsync(bob.UpdateAsync(A, new { name = "Bobby" }));
        await DisposeAfterTest(await SignalRClient.ConnectAsync(App)).JoinAsync(A, "guest", JsonElement.Parse(Forged));

        await HasMetaAsync("bob", """{"name":"Bobby","avatar":"/bob.png"}""");
        await HasMetaAsync("guest", Forged);
    }

    [Fact]
    public async Task The_authorizer_stamps_a_meta_that_has_the_name()
    {
        await StartAsync(UseProfile, services =>
            services.RemoveAll<IPresenceAuthorizer>().AddSingleton<IPresenceAuthorizer, ShoutingAuthorizer>()
        );

        await ConnectAsync(ClientProtocol.Hub, "bob", A);

        await HasMetaAsync("bob", """{"NAME":"DR. BOB"}""");
    }

    [Theory]
    [InlineData("bob", Stamped)]
    [InlineData("ann", Forged)]
    public async Task An_HTTP_caller_gives_its_name_only_to_its_own_key(string key, string expected)
    {
        await using var app = await HubApp.StartInMemoryAsync(configure: UseProfile, map: HubApp.SignInByQuery);
        var (query, meta) = ("?lease=1m&user=bob", JsonElement.Parse(Forged));

        using var put = await app.Http.PutAsJsonAsync($"/api/topics/{A}/presences/{key}{query}", meta);
        using var post = await app.Http.PostAsJsonAsync(
            $"/api/presences{query}",
            new
            {
                topic = B,
                key,
                meta,
            }
        );

        Assert.Equal([expected, expected], app.Tracker.List(A).Concat(app.Tracker.List(B)).Select(presence => $"{presence.Meta}"));
    }

    [Fact]
    public async Task A_Blazor_page_follows_a_change_of_its_claims()
    {
        await StartAsync(options => options.UseUserName(user => user.FindFirstValue("name")));
        var page = await OpenPageAsync("bob");
        await page.Presence.JoinAsync(A, key: null, new { name = "Boss" });
        await HasMetaAsync("bob", "{}");

        page.SetUser("bob", new Claim("name", "Bob"));

        await HasMetaAsync("bob", """{"name":"Bob"}""");
    }

    [Theory]
    [InlineData(true, "<li>Cat &lt;3</li><li>Dr. bob</li><li>eve</li>")]
    [InlineData(false, "<li>bob</li><li>cat</li><li>eve</li>")]
    public async Task The_default_Blazor_list_shows_names_only_with_the_option(bool usesNames, string items)
    {
        await StartAsync(usesNames ? UseProfile : null);
        await Tracker.TrackAsync(A, "cat", Owner.Connection("cat"), new { name = "Cat <3" });
        await Tracker.TrackAsync(A, "eve", Owner.Connection("eve"), new { name = 7 });
        var page = await OpenPageAsync("bob");
        await page.Presence.JoinAsync(A);

        Assert.Contains(items, await page.RenderAsync(new() { ["Topic"] = A, ["WatchOnly"] = true }), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_selector_that_throws_rejects_the_join_without_revealing_the_exception(ClientProtocol protocol)
    {
        await StartAsync(options => options.UseUserName(_ => throw new IOException("secret")));
        var bob = await ConnectAsync(protocol, "bob");

        await bob.JoinAsync(A);

        await bob.UntilAsync("\"error\"");
        bob.AssertNoFrameHas("secret");
        Assert.Empty(Tracker.List(A));
    }

    [Fact]
    public async Task A_Blazor_page_logs_a_selector_that_throws_and_retries()
    {
        var calls = 0;
        await StartAsync(options => options.UseUserName(_ => Interlocked.Increment(ref calls) == 1 ? throw new IOException() : "Bob"));

        await (await OpenPageAsync("bob")).Presence.JoinAsync(A);

        await HasMetaAsync("bob", """{"name":"Bob"}""");
        Assert.Single(Log.Entries, entry => entry.Level == LogLevel.Error && entry.Text.Contains("UseUserName"));
    }

    private static void UseProfile(PresenceHubOptions options) =>
        options.UseUserName(user => $"Dr. {user.FindFirstValue(ClaimTypes.NameIdentifier)}").UseUserAvatar(_ => null);

    private Task HasMetaAsync(string key, string meta)
    {
        return Expect.UntilAsync(() => Listed() == meta, meta, Listed);

        string Listed() => string.Concat(Tracker.GetByKey(A, key).Select(presence => presence.Meta));
    }

    private sealed class ShoutingAuthorizer : OpenAuthorizer
    {
        public override ValueTask<Meta> StampMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken _) =>
            new(Metas.Parse($"{meta}".ToUpperInvariant()));
    }
}
