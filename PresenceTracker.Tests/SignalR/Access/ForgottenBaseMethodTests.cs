using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An authorizer that allows everything, without calling its base methods, loses no check of the caller, key or topic.</summary>
public sealed class ForgottenBaseMethodTests : WebServerTest
{
    private const string Topic = "doc:1";
    private const string NeedsUser = "uthentication";

    public static TheoryData<Type> Authorizers => [typeof(AllowsAll), typeof(TokenAllowsAll), typeof(ImplementsInterface)];

    [Theory]
    [MemberData(nameof(Authorizers))]
    public async Task A_user_can_neither_join_nor_send_under_another_key(Type authorizer)
    {
        var app = await StartAsync(authorizer);
        var bob = await ConnectAsync(app, "bob");

        await bob.AssertRejectedAsync("their own user id", "Join", Topic, "boss", null);
        await bob.AssertRejectedAsync("their own user id", "TrackPresence", Topic, "boss", null);
        await bob.AssertRejectedAsync("Join the topic", "SendToTopic", Topic, "news", 1);
        Assert.Empty(app.Tracker.List(Topic));
        Assert.Contains(app.Log.Entries, entry => entry.Text.Contains("AllowOtherKeys = true", StringComparison.Ordinal));

        await bob.JoinAsync(Topic, "bob");
        await bob.CallAsync("SendToTopic", Topic, "news", 1);
    }

    [Theory]
    [MemberData(nameof(Authorizers))]
    public async Task An_anonymous_client_gets_nothing_and_the_log_names_the_option_for_guests(Type authorizer)
    {
        var app = await StartAsync(authorizer);
        var visitor = await ConnectAsync(app, user: null);

        await visitor.AssertRejectedAsync(NeedsUser, "Join", Topic, "ann", null);
        await visitor.AssertRejectedAsync(NeedsUser, "Watch", Topic);
        await visitor.AssertRejectedAsync(NeedsUser, "SendToTopic", Topic, "news", 1);
        await visitor.AssertRejectedAsync(NeedsUser, "IsOnline", (object)new[] { "ann" });
        Assert.Contains("AllowAnonymous = true", app.Log.Entries.First().Text, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Authorizers))]
    public async Task A_guest_cannot_join_under_the_id_of_a_user(Type authorizer)
    {
        var app = await StartAsync(authorizer, options => options.AllowAnonymous = true);
        var guest = await ConnectAsync(app, user: null);

        await guest.CallAsync("Watch", Topic);
        await guest.AssertRejectedAsync(NeedsUser, "Join", Topic, "ann", null);
    }

    [Fact]
    public async Task With_AllowOtherKeys_the_authorizer_decides_on_keys_and_senders()
    {
        var app = await StartAsync(typeof(AllowsAll), options => options.AllowOtherKeys = true);
        var bob = await ConnectAsync(app, "bob");

        await bob.CallAsync("SendToTopic", Topic, "news", 1);
        await bob.JoinAsync(Topic, "wizard");

        Assert.Equal(["wizard"], app.Tracker.List(Topic).Keys);
    }

    [Fact]
    public async Task The_topics_of_rooms_stay_closed_to_the_built_in_hub()
    {
        var bob = await ConnectAsync(await StartAsync(typeof(AllowsAll)), "bob");

        await bob.AssertRejectedAsync("not open to clients", "Join", "room:board", null, null);
        await bob.AssertRejectedAsync("not open to clients", "Watch", "room:board");
    }

    [Fact]
    public async Task The_rule_for_topics_still_restricts_joining_and_listing()
    {
        var bob = await ConnectAsync(await StartAsync(typeof(AllowsAllInSomeTopics)), "bob");

        await bob.AssertRejectedAsync("Staff only.", "Join", "staff", null, null);
        await bob.AssertRejectedAsync("Staff only.", "Watch", "staff");
        await bob.CallAsync("TrackPresence", "status", null, null);
        await bob.AssertRejectedAsync("only selected keys", "Watch", "friends");
    }

    [Theory]
    [InlineData(typeof(StandardPresenceAuthorizer))]
    [InlineData(typeof(NoStaffRoom))]
    [InlineData(typeof(GuestRules))]
    public async Task With_AllowAnonymous_a_guest_enters_a_room_under_its_own_id(Type authorizer)
    {
        var app = await StartAsync(authorizer, options => options.AllowTopics(Topic).AllowAnonymous = true);

        foreach (var query in (string[])["", "?presence_client=0123456789abcdef.1"])
            await DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Url, $"/own{query}"))).CallAsync("Enter", "board");
        await DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Url, "/own"))).CallAsync("EnterAs", "board", "seat-1");

        Assert.Equal(3, app.Tracker.List("room:board").KeyCount);
        await (await ConnectAsync(app, user: null)).AssertRejectedAsync(NeedsUser, "Join", Topic, "ann", null);
    }

    [Fact]
    public async Task The_rule_for_topics_decides_which_rooms_a_guest_enters()
    {
        var app = await StartAsync(typeof(NoStaffRoom), options => options.AllowAnonymous = true);
        var guest = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Url, "/own")));

        await guest.CallAsync("Enter", "board");
        await guest.GetRejectionAsync("Enter", "staff");

        Assert.Empty(app.Tracker.List("room:staff"));
    }

    private async Task<DefaultsApp> StartAsync(Type authorizer, Action<PresenceHubOptions>? configure = null) =>
        DisposeAfterTest(
            await DefaultsApp.StartAsync(
                builder =>
                {
                    TestTokens.AddTo(builder.Services);
                    builder.Services.AddSignalR().AddPresence(configure).AddPresenceRooms<OwnHub, Member>();
                    builder.Services.AddScoped(typeof(IPresenceAuthorizer), authorizer);
                },
                app =>
                {
                    app.MapPresenceHub();
                    app.MapHub<OwnHub>("/own");
                }
            )
        );

    private async Task<SignalRClient> ConnectAsync(WebServer app, string? user) =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Hub, user is null ? "" : $"?access_token={TestTokens.For(user)}")));

    private static ValueTask<PresenceAccess> Allow() => new(PresenceAccess.Allowed);

    private sealed record Member;

    private sealed class OwnHub(HubRooms<Member> rooms) : Hub
    {
        public Task Enter(string room) => rooms.EnterAsync(Context, room, new());

        public Task EnterAs(string room, string guestId) => rooms.EnterAsync(Context, room, new(), guestId);
    }

    private class AllowsAll : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            Allow();

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) => Allow();

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken token
        ) => Allow();

        public override ValueTask<PresenceAccess> MaySendAsync(
            PresenceCaller caller,
            string topic,
            string? key,
            string name,
            CancellationToken token
        ) => Allow();
    }

    private sealed class AllowsAllInSomeTopics : AllowsAll
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(
                topic switch
                {
                    "status" => PresenceAccess.PublishOnly,
                    "friends" => PresenceAccess.WatchedKeysOnly,
                    _ => PresenceAccess.Refused("Staff only."),
                }
            );
    }

    private sealed class TokenAllowsAll() : ClaimsPresenceAuthorizer(Topic)
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            Allow();

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) => Allow();

        public override ValueTask<PresenceAccess> MaySendAsync(
            PresenceCaller caller,
            string topic,
            string? key,
            string name,
            CancellationToken token
        ) => Allow();
    }

    private sealed class ImplementsInterface : OpenAuthorizer, IPresenceAuthorizer
    {
        public ValueTask<PresenceAccess> MaySendAsync(
            PresenceCaller caller,
            string topic,
            string? key,
            string name,
            CancellationToken token
        ) => Allow();
    }

    private sealed class NoStaffRoom : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            topic == "room:staff" ? new(PresenceAccess.Refused("Staff only.")) : Allow();
    }

    private sealed class GuestRules : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            key == caller.ConnectionId ? MayAccessTopicAsync(caller, topic, token) : base.MayJoinAsync(caller, topic, key, token);
    }
}
