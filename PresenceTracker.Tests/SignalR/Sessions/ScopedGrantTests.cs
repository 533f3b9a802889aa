using System.Security.Claims;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Grants for a part of a topic: publishing without reading, and reading only the keys of friends.</summary>
public sealed class ScopedGrantTests : SessionTest
{
    // Bob may publish here, and read only his friends. It lists Ann, who is his friend, and "secret-user", who is not.
    private const string Status = "realtime:status";

    // The authorizer allows everything in topics for which it has no entry, such as these.
    private const string Lobby = "realtime:lobby";
    private const string Kitchen = "realtime:kitchen";

    private static readonly (PresenceAccess Join, PresenceAccess List) FriendsOnly = (
        PresenceAccess.PublishOnly,
        PresenceAccess.WatchedKeysOnly
    );

    private static readonly object Friends = new { topic = Status, keys = (string[])["ann", "cat", "secret-user"] };

    public override async Task InitializeAsync()
    {
        await StartAsync();
        Database.Friends = ["ann", "cat"];
        Database.Topics[Status] = FriendsOnly;
        await CauseActivityAsync(Status, "secret");
        await Tracker.TrackAsync(Status, "ann", Owner.Connection("ann"));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_client_that_may_only_publish_is_listed_and_receives_nothing(ClientProtocol protocol)
    {
        var bob = await ConnectAsync(protocol, "bob", Lobby);

        await bob.SucceedsAsync(
            protocol == ClientProtocol.Hub ? bob.CallAsync(Status, "TrackPresence", null, null) : bob.JoinAsync(Status)
        );
        await Tracker.ReauthorizeAndWaitAsync("bob");
        await bob.SucceedsAsync(bob.UpdateAsync(Status, new { away = true }));

        Assert.Equal("""{"away":true}""", $"{Assert.Single(Tracker.GetByKey(Status, "bob")).Meta}");
        await AssertReceivesOnlyAsync(bob, open: Lobby, closed: Status);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_join_ends_when_its_grant_is_narrowed_to_publishing(ClientProtocol protocol)
    {
        var bob = await ConnectAsync(protocol, "bob", Lobby, Kitchen);

        Database.Topics[Lobby] = FriendsOnly;
        await Tracker.ReauthorizeAsync("bob");

        await bob.UntilAsync("Forbidden");
        await AssertReceivesOnlyAsync(bob, open: Kitchen, closed: Lobby);
    }

    [Theory]
    [InlineData(ClientProtocol.Phoenix)]
    [InlineData(ClientProtocol.Supabase)]
    public async Task A_silent_channel_is_asked_to_rejoin_when_it_may_read(ClientProtocol protocol)
    {
        var bob = await ConnectAsync(protocol, "bob", Status);

        Database.Topics[Status] = (PresenceAccess.Allowed, PresenceAccess.Allowed);
        await Tracker.ReauthorizeAsync("bob");

        Assert.Contains("Join it again", await bob.UntilAsync("phx_error"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hub_client_reads_the_topic_only_through_a_keys_view_of_its_friends()
    {
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob");
        await bob.SucceedsAsync(bob.CallAsync(Status, "TrackPresence", null, null));

        foreach (var method in (string[])["Watch", "WatchCount", "List", "ListenToTopic"])
            Assert.Contains("Forbidden", await bob.ReplyAsync(bob.CallAsync(Status, method)), StringComparison.Ordinal);
        Assert.Contains("without a list", await bob.ReplyAsync(bob.CallAsync(Status, "Join", null, null)), StringComparison.Ordinal);
        Assert.Contains(
            "Forbidden",
            await bob.ReplyAsync(bob.CallAsync("page", "WatchPresenceView", new { topic = Status, limit = 9 })),
            StringComparison.Ordinal
        );
        await bob.SucceedsAsync(bob.CallAsync("counts", "WatchPresenceView", new { topics = (string[])[Status, Lobby] }));
        await bob.SucceedsAsync(bob.CallAsync("friends", "WatchPresenceView", Friends));

        await bob.UntilAsync("\"ann\"");
        Assert.DoesNotContain(Status, await bob.UntilAsync(Lobby), StringComparison.Ordinal);
        bob.AssertNoFrameHas("secret");
        Assert.True(Tracker.IsOnline("bob"));
    }

    [Fact]
    public async Task A_keys_view_follows_changes_of_friendship()
    {
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob");
        await bob.CallAsync("friends", "WatchPresenceView", Friends);
        await bob.UntilAsync("\"ann\"");
        bob.Frames.Clear();

        Database.Friends = ["cat", "secret-user"];
        await Tracker.ReauthorizeAsync("bob");

        Assert.Contains("\"reset\":true", await bob.UntilAsync("secret-user"), StringComparison.Ordinal);
        await Tracker.UpdateAsync(Status, "ann", Owner.Connection("ann"), new { away = true });
        await Tracker.TrackAsync(Status, "cat", Owner.Connection("cat"));
        await bob.UntilAsync("\"cat\"");
        bob.AssertNoFrameHas("\"ann\"");
    }

    [Fact]
    public async Task HTTP_serves_only_the_keys_of_friends()
    {
        App.Http.DefaultRequestHeaders.Authorization = new("Bearer", TestTokens.For("bob"));

        Assert.Equal(["ann"], (await App.GetAsync(WebServer.PathOf(Status, "presences?keys=ann,cat"))).Select(entry => entry.Key));
        foreach (var rest in (string[])["presences?keys=ann,secret-user", "presences", "presences?limit=9", "count", "events"])
            Assert.Equal(HttpStatusCode.Forbidden, (await App.Http.GetAsync(WebServer.PathOf(Status, rest))).StatusCode);
    }

    [Fact]
    public async Task A_Blazor_page_that_may_only_publish_is_listed_and_shows_no_list()
    {
        var page = await OpenPageAsync("bob");

        await page.Presence.JoinAsync(Status);

        Assert.True(Tracker.IsOnline("bob"));
        Assert.DoesNotContain("secret", await page.RenderAsync(new() { ["Topic"] = A }), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_grants_the_scopes_with_track_and_watch()
    {
        var claim = new Claim("presence", """{"track":["status","room"],"watch":"status","join":["room"]}""");
        var (tokens, bob) = (new ClaimsPresenceAuthorizer(), new PresenceCaller("c", "bob", new(new ClaimsIdentity([claim], "token"))));

        Assert.Same(PresenceAccess.PublishOnly, await tokens.MayJoinAsync(bob, "status", "bob", default));
        Assert.Same(PresenceAccess.WatchedKeysOnly, await tokens.MayListAsync(bob, "status", default));
        Assert.Same(PresenceAccess.Allowed, await tokens.MayJoinAsync(bob, "room", "bob", default));
        Assert.Contains("cannot join as ann", (await tokens.MayJoinAsync(bob, "status", "ann", default)).Reason, StringComparison.Ordinal);
        Assert.NotNull((await tokens.MaySendAsync(bob, "status", "bob", "said", default)).Reason);

        // A wrapping authorizer that does not know scopes sees a denial.
        Assert.All([PresenceAccess.PublishOnly, PresenceAccess.WatchedKeysOnly], access => Assert.NotNull(access.Reason));
    }
}
