using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Bans, the authorizer, limits and hidden users in rooms.</summary>
public sealed class RoomAccessTests : GuestsTest
{
    private readonly Rules _rules = new();

    [Fact]
    public async Task A_banned_user_leaves_at_once_and_cannot_come_back()
    {
        var (app, ann, bob) = await StartWithAnnAndBobAsync();

        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), "spam", LobbyTopic);
        await ann.ReceivesAsync("lobby -Bob = Ann");
        await bob.ReceivesAsync("closed");

        var again = await ConnectAsync(app, "bob");
        Assert.Contains("spam", await again.FailsAsync("Enter", Lobby, "Bob"), StringComparison.Ordinal);
        Assert.Contains("spam", await again.FailsAsync("List", Lobby), StringComparison.Ordinal);
        await ann.CallAsync("Say", Lobby, "secret");
        await again.HasReceivedNothingAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_user_who_loses_access_or_is_removed_gets_nothing_more_from_that_room(bool isRemoved)
    {
        var (app, ann, bob) = await StartWithAnnAndBobAsync();
        await bob.CallAsync("Enter", "attic", "Bob");
        await bob.ReceivesAsync("attic first = Bob");

        _rules.Denied = isRemoved ? default : ("bob", LobbyTopic);
        await (isRemoved ? (Task)app.Tracker.RemoveAsync(app.Tracker.GetByKey(LobbyTopic, "bob")) : app.Tracker.ReauthorizeAsync("bob"));
        await ann.ReceivesAsync("lobby -Bob = Ann");
        await bob.FailsAsync("Rename", Lobby, "Back");
        await ann.CallAsync("Rename", Lobby, "Secret");
        await ann.ReceivesAsync("lobby ~Secret = Secret");
        await ann.CallAsync("Say", Lobby, "secret");
        await ann.CallAsync("Say", "attic", "still here");

        await bob.ReceivesAsync("still here");
        Assert.Null(await bob.FindAsync(Lobby));
    }

    [Fact]
    public async Task A_member_whose_presence_is_untracked_leaves_the_room_and_can_enter_again()
    {
        var app = await StartAsync();
        var (ann, bob) = (await EnterAsync(app, "Ann", "Ann"), await EnterAsync(app, "Bob", "Ann,Bob"));
        await ann.ReceivesAsync("lobby +Bob = Ann,Bob");

        await app.Tracker.UntrackAsync(LobbyTopic, "bob", Owner.Of(app.Tracker.GetByKey(LobbyTopic, "bob").Single()));
        await ann.ReceivesAsync("lobby -Bob = Ann");
        Assert.Null(await bob.FindAsync());
        Assert.Contains("not in the room", await bob.FailsAsync("Rename", Lobby, "Back"), StringComparison.Ordinal);
        await ann.CallAsync("Rename", Lobby, "Annie");
        await ann.ReceivesAsync("lobby ~Annie = Annie");
        await ann.CallAsync("Say", Lobby, "secret");
        await bob.CallAsync("Enter", Lobby, "Bob");

        await bob.ReceivesAsync("lobby first = Annie,Bob");
    }

    [Fact]
    public async Task A_member_cannot_choose_its_place_with_a_field_of_its_meta()
    {
        var app = await StartAsync(authorizer: new ForgingRules());
        await EnterAsync(app, "Zoe", "Zoe");

        await EnterAsync(app, "Eve", "Zoe,Eve");
    }

    [Fact]
    public async Task If_access_cannot_be_checked_again_the_connection_closes_so_that_its_client_reconnects()
    {
        var (app, ann, bob) = await StartWithAnnAndBobAsync();

        _rules.Throws = true;
        await app.Tracker.ReauthorizeAsync("bob");

        await ann.ReceivesAsync("lobby -Bob = Ann");
        await bob.ReceivesAsync("closed");
    }

    [Theory]
    [InlineData("denied", "Members only")]
    [InlineData("publish only", "not read it")]
    [InlineData("full", "This room is full.")]
    [InlineData("meta", "rude")]
    public async Task A_rejected_caller_is_not_in_the_room_or_its_group(string cause, string error)
    {
        var app = await StartAsync(authorizer: _rules, configure: options => options.KeysPerTopicMax = cause == "full" ? 1 : null);
        var (ann, bob) = (await EnterAsync(app, "Ann", "Ann"), await ConnectAsync(app, "bob"));
        _rules.Denied = cause is "denied" or "publish only" ? ("bob", LobbyTopic) : default;
        _rules.Denial = cause == "denied" ? _rules.Denial : PresenceAccess.PublishOnly;

        Assert.Contains(error, await bob.FailsAsync("Enter", Lobby, cause == "meta" ? "Rude" : "Bob"), StringComparison.Ordinal);

        await ann.CallAsync("Say", Lobby, "secret");
        await ann.ReceivesAsync("secret");
        await bob.HasReceivedNothingAsync();
        Assert.Null(await bob.FindAsync());
    }

    [Fact]
    public async Task Only_a_caller_who_may_list_a_room_can_read_it_from_outside()
    {
        var (app, _, _) = await StartWithAnnAndBobAsync();
        var cat = await ConnectAsync(app, "cat");
        Assert.Equal("Ann,Bob", await cat.ListAsync(Lobby));

        _rules.Denied = ("cat", LobbyTopic);

        Assert.Contains("Members only", await cat.FailsAsync("List", Lobby), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_authorizer_checks_and_completes_every_meta_however_fast_they_come()
    {
        _rules.Title = "Dr ";
        var app = await StartAsync(authorizer: _rules, configure: options => options.UpdateInterval = TimeSpan.FromHours(1));
        var ann = await EnterAsync(app, "Ann", "Dr Ann");
        for (var update = 1; update <= 30; update++)
            await ann.CallAsync("Rename", Lobby, $"{update}");

        Assert.Contains("rude", await ann.FailsAsync("Rename", Lobby, "Rude"), StringComparison.Ordinal);

        Assert.Equal("Dr 30", (await ann.FindAsync())!.Meta.Name);
    }

    [Fact]
    public async Task An_invisible_user_reads_the_room_and_joins_at_the_end_when_she_appears()
    {
        _rules.Invisible = "eve";
        var app = await StartAsync(authorizer: _rules);
        var eve = await EnterAsync(app, "Eve", "");
        var ann = await EnterAsync(app, "Ann", "Ann");
        await eve.ReceivesAsync("lobby +Ann = Ann");
        await eve.CallAsync("Rename", Lobby, "Eva");
        await ann.CallAsync("Rename", Lobby, "Annie");
        await Task.WhenAll(eve.ReceivesAsync("lobby ~Annie = Annie"), ann.ReceivesAsync("lobby ~Annie = Annie"));
        Assert.Equal(("Eva", "Eva"), (eve.Rooms[Lobby].Me.Meta.Name, (await eve.FindAsync())!.Meta.Name));

        _rules.Invisible = null;
        await app.Tracker.ReauthorizeAsync("eve");
        await ann.ReceivesAsync("lobby +Eva = Annie,Eva");
        _rules.Invisible = "eve";
        await app.Tracker.ReauthorizeAsync("eve");

        await ann.ReceivesAsync("lobby -Eva = Annie");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_user_is_in_no_call_for_a_client_that_she_has_blocked(bool perConnection)
    {
        _rules.HiddenFromBob = ["eve"];
        var app = await StartAsync(rooms => rooms.MemberPerConnection = perConnection, authorizer: _rules);
        var eve = await EnterAsync(app, "Eve", "Eve");
        Assert.Equal("", await (await ConnectAsync(app, "bob")).ListAsync(Lobby));
        var bob = await EnterAsync(app, "Bob", "Bob");

        await eve.CallAsync("Rename", Lobby, "Eva");
        await EnterAsync(app, "Ann", "Eva,Bob,Ann");
        await bob.ReceivesAsync("lobby +Ann = Bob,Ann");
        Assert.Equal("Bob,Ann", await bob.ListAsync(Lobby));

        _rules.HiddenFromBob = ["ann"];
        await app.Tracker.ReauthorizeAsync("bob");
        await bob.SeesAsync("Eva,Bob");
        await eve.CallAsync("Leave", Lobby);
        await bob.ReceivesAsync("lobby -Eva = Bob");
    }

    [Fact]
    public async Task An_application_with_authentication_needs_a_rule_for_anonymous_members()
    {
        var log = new RecordingLoggerProvider("PresenceTracker");
        var closed = await StartAsync(add: services => services.AddSingleton<ILoggerProvider>(log).AddAuthentication().AddCookie());
        var open = await StartAsync(add: services =>
            services.Configure<PresenceHubOptions>(options => options.AllowAnonymous = true).AddAuthentication().AddCookie()
        );

        var rejected = await (await ConnectAsync(closed, user: null)).FailsAsync("Enter", Lobby, "Guest");
        await (await ConnectAsync(open, user: null)).CallAsync("Enter", Lobby, "Guest");

        Assert.Contains("Sign in to use this room.", rejected, StringComparison.Ordinal);
        Assert.Contains(log.Entries, entry => entry.Text.Contains("AllowAnonymous = true", StringComparison.Ordinal));
        await UntilListedAsync(open, "Guest");
    }

    [Fact]
    public async Task A_client_cannot_change_its_membership_with_the_methods_of_the_built_in_hub()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services => services.AddSignalR().AddPresenceRooms<DerivedHub, Guest>(),
                map: web =>
                {
                    HubApp.SignInByQuery(web);
                    web.MapHub<DerivedHub>(GuestsHub.Path);
                }
            )
        );
        var ann = await ConnectAsync(app, "ann");
        await ann.CallAsync("Enter", Lobby);

        Assert.Contains("cannot change", await ann.FailsAsync("Update", LobbyTopic, new Guest("Boss")), StringComparison.Ordinal);
        Assert.Contains("cannot change", await ann.FailsAsync("Leave", LobbyTopic), StringComparison.Ordinal);
        Assert.Contains("as a room", await ann.FailsAsync("Join", LobbyTopic, "ann", new Guest("Boss")), StringComparison.Ordinal);
        Assert.Contains("as a room", await ann.FailsAsync("Watch", LobbyTopic), StringComparison.Ordinal);
        await ann.CallAsync("Watch", "room:attic");
        Assert.Contains("Leave the topic", await ann.FailsAsync("Enter", "attic"), StringComparison.Ordinal);
        await UntilListedAsync(app, "Guest");
    }

    private async Task<(HubApp App, GuestClient Ann, GuestClient Bob)> StartWithAnnAndBobAsync()
    {
        var (first, second) = (await StartAsync(authorizer: _rules), await StartAsync(authorizer: _rules));
        var ann = await EnterAsync(first, "Ann", "Ann");
        await UntilListedAsync(second, "Ann");
        var bob = await EnterAsync(second, "Bob", "Ann,Bob");
        await ann.ReceivesAsync("lobby +Bob = Ann,Bob");
        return (first, ann, bob);
    }

    private sealed class DerivedHub(HubPresence presence, HubRooms<Guest> rooms) : PresenceHub(presence)
    {
        public Task Enter(string room) => rooms.EnterAsync(Context, room, new Guest("Guest"));
    }

    private sealed class ForgingRules : StandardPresenceAuthorizer
    {
        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken token
        ) => new(key == "eve" ? Metas.Parse("""{"name":"Eve","presence_order":[1,0]}""") : meta);
    }

    private sealed class Rules : StandardPresenceAuthorizer
    {
        public (string? User, string? Topic) Denied { get; set; }

        public PresenceAccess Denial { get; set; } = PresenceAccess.Refused("Members only.");

        public bool Throws { get; set; }

        public string? Invisible { get; set; }

        public string[] HiddenFromBob { get; set; } = [];

        public string Title { get; set; } = "";

        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            Throws
                ? throw new IOException("The database is down.")
                : new((caller.UserId, topic) == Denied ? Denial : PresenceAccess.Allowed);

        public override ValueTask<PresenceAccess> MayShowAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken token
        ) => new(meta.As<Guest>()!.Name == "Rude" ? PresenceAccess.Refused("That name is rude.") : PresenceAccess.Allowed);

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken token
        ) => new(Metas.From(new Guest(Title + meta.As<Guest>()!.Name)));

        public override ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(key == Invisible);

        public override ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token) =>
            new(caller.UserId == "bob" ? HiddenFromBob : []);
    }
}
