using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Which of a member's connections and updates counts: several tabs, deferred updates, and connections that come back.</summary>
public sealed class RoomConnectionTests : GuestsTest
{
    private static readonly Action<PresenceHubOptions> DeferUpdates = options => options.UpdateInterval = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_hub_method_on_a_starting_server_waits_until_the_node_is_ready()
    {
        var first = await StartAsync();
        await EnterAsync(first, "Ann", "Ann");
        var second = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                first: first,
                add: services => GuestsHub.AddTo(services),
                map: GuestsHub.Map,
                waitsUntilReady: false
            )
        );

        var bob = await ConnectAsync(second, "bob");

        Assert.True(second.Tracker.Ready.IsCompletedSuccessfully);
        Assert.Equal("Ann", await bob.ListAsync(Lobby));
    }

    [Fact]
    public async Task The_list_has_the_updates_that_this_server_has_yet_to_publish()
    {
        var app = await StartAsync(configure: DeferUpdates);
        var (ann, bob) = (await EnterAsync(app, "Ann", "Ann"), await EnterAsync(app, "Bob", "Ann,Bob"));

        foreach (var name in (string[])["1", "2", "Ready"])
            await Task.WhenAll(ann.CallAsync("Rename", Lobby, name), bob.CallAsync("Rename", Lobby, $"{name}!"));

        Assert.Equal("Ready,Ready!", RoomReport.NamesOf(RoomsOf(app).List(Lobby)));
        Assert.Equal("1", app.Tracker.GetByKey(LobbyTopic, "ann").Single().Meta.As<Guest>()!.Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deferred_update_of_one_tab_does_not_replace_a_later_one_of_another(bool isOnOtherServer)
    {
        var first = await StartAsync(configure: options => options.UpdateInterval = TimeSpan.FromMilliseconds(300));
        var second = isOnOtherServer ? await StartAsync() : first;
        var tab = await EnterAsync(first, "Ann", "Ann");
        await UntilListedAsync(second, "Ann");
        var otherTab = await EnterAsync(second, "Ann", "Ann");

        await tab.CallAsync("Rename", Lobby, "1");
        await tab.CallAsync("Rename", Lobby, "2");
        await otherTab.CallAsync("Rename", Lobby, "Last");

        foreach (var app in new[] { first, second })
        {
            await Expect.UntilAsync(() => MetasOfAnn(app).SequenceEqual(["Last", "Last"]), "both tabs to have the last update");
            Assert.Equal("Last", RoomReport.NamesOf(RoomsOf(app).List(Lobby)));
        }
    }

    [Fact]
    public async Task Of_two_tabs_that_update_in_turn_on_two_servers_the_later_one_is_shown()
    {
        Action<PresenceHubOptions> publishAll = options => options.UpdateInterval = TimeSpan.Zero;
        var (first, second) = (await StartAsync(configure: publishAll), await StartAsync(configure: publishAll));
        var tab = await EnterAsync(first, "Ann", "Ann");
        await UntilListedAsync(second, "Ann");
        var otherTab = await EnterAsync(second, "Ann", "Ann");
        var (one, other) = (InMemoryTransport.Of(first.Tracker), InMemoryTransport.Of(second.Tracker));

        // The second server has yet to receive the earlier updates.
        one.Partition(other);
        foreach (var name in (string[])["1", "2", "3"])
            await tab.CallAsync("Rename", Lobby, name);
        await otherTab.CallAsync("Rename", Lobby, "Last");
        one.Heal(other);

        await Expect.UntilAsync(() => MetasOfAnn(first).SequenceEqual(["Last", "Last"]), "both tabs to have the last update");
        Assert.Equal("Last", RoomReport.NamesOf(RoomsOf(first).List(Lobby)));
    }

    [Fact]
    public async Task An_older_tab_that_resumes_does_not_bring_back_its_meta()
    {
        var (app, balancer, tab) = await StartWithResumableClientAsync("ann");
        var otherTab = await EnterAsync(app, "Ann", "Ann");
        await otherTab.CallAsync("Rename", Lobby, "Newer");

        await ResumeAsync(app, balancer, tab);

        Assert.Equal("Newer", RoomReport.NamesOf(RoomsOf(app).List(Lobby)));
    }

    [Fact]
    public async Task A_guest_whose_socket_breaks_briefly_causes_no_callback_but_leaves_at_once_when_it_closes()
    {
        var (app, balancer, guest) = await StartWithResumableClientAsync(user: null);
        var ann = await EnterAsync(app, "Ann", "Bob,Ann");
        await guest.SeesAsync("Bob,Ann");

        await ResumeAsync(app, balancer, guest);

        await ann.HasReceivedNothingAsync();
        Assert.False(guest.Rooms[Lobby].IsFirstCall);
        await guest.DisposeAsync();
        await ann.ReceivesAsync("lobby -Bob = Ann");
    }

    [Fact]
    public async Task A_guest_that_resumes_after_the_leave_grace_gets_a_first_call()
    {
        var (app, balancer, guest) = await StartWithResumableClientAsync(user: null, "presence.leave-grace = 10 ms");
        var ann = await EnterAsync(app, "Ann", "Bob,Ann");
        await guest.SeesAsync("Bob,Ann");

        balancer.Partition();
        await ann.ReceivesAsync("lobby -Bob = Ann");
        balancer.Heal();

        await ann.ReceivesAsync("lobby +Bob = Ann,Bob");
        await guest.ReceivesAsync("lobby first = Ann,Bob");
        await ann.CallAsync("Say", Lobby, "hello");
        await guest.ReceivesAsync("hello");
    }

    [Theory]
    [InlineData("close", "removed: Go.")]
    [InlineData("remove", "removed: Go.")]
    [InlineData("remove another", "lobby first = Bob")]
    public async Task A_removal_reaches_a_member_that_resumes_after_the_leave_grace(string action, string expected)
    {
        var (app, balancer, bob) = await StartWithResumableClientAsync("bob", "presence.leave-grace = 10 ms");
        balancer.Partition();
        await UntilListedAsync(app, "");

        await (
            action switch
            {
                "close" => RoomsOf(app).CloseAsync(Lobby, "Go."),
                "remove" => RoomsOf(app).RemoveAsync(Lobby, "bob", "Go."),
                _ => RoomsOf(app).RemoveAsync(Lobby, "ann", "Go."),
            }
        ).InTime();
        balancer.Heal();

        await bob.ReceivesAsync(expected);
    }

    [Fact]
    public async Task A_tab_that_resumes_after_the_leave_grace_cannot_bring_back_a_name_in_use()
    {
        var (app, balancer, tab) = await StartWithResumableClientAsync("ann", "presence.leave-grace = 10 ms", UniqueNames);
        var otherTab = await EnterAsync(app, "Ann", "Ann");
        await tab.CallAsync("Enter", Lobby, "Cat");
        await tab.SeesAsync("Cat");
        balancer.Partition();
        await Expect.UntilAsync(() => MetasOfAnn(app).Count() == 1, "the tab to time out");
        await otherTab.CallAsync("Enter", Lobby, "Ann");
        await EnterAsync(app, "Cat", "Ann,Cat");

        balancer.Heal();

        while (await tab.NextAsync() is var next && next != "removed: That name is taken.")
            Assert.DoesNotContain("Cat,Cat", next, StringComparison.Ordinal);
        Assert.Equal("Ann,Cat", RoomReport.NamesOf(RoomsOf(app).List(Lobby)));

        static PresenceAccess UniqueNames(HubRoom<Guest> room, Guest guest) =>
            room.Members.Any(member => member.Meta == guest) ? PresenceAccess.Refused("That name is taken.") : PresenceAccess.Allowed;
    }

    [Fact]
    public async Task A_guest_with_a_client_ID_that_reconnects_is_one_member_and_keeps_its_place_in_a_full_room()
    {
        Action<PresenceHubOptions> twoSeats = options => options.KeysPerTopicMax = 2;
        var (first, second) = (await StartAsync(configure: twoSeats), await StartAsync(configure: twoSeats));
        await EnterAsGuestAsync(first, attempt: 0);
        await UntilListedAsync(second, "Guest");
        var ann = await EnterAsync(second, "Ann", "Guest,Ann");

        var again = await EnterAsGuestAsync(second, attempt: 1);

        await again.ReceivesAsync("lobby first = Guest,Ann");
        await ann.ReceivesAsync("lobby +Guest -Guest = Guest,Ann");
        Assert.Equal(again.Connection.ConnectionId, ann.Rooms[Lobby].Members[0].Id);

        async Task<GuestClient> EnterAsGuestAsync(HubApp app, int attempt)
        {
            var guest = DisposeAfterTest(new GuestClient(app.Url, user: null, clientId: $"0123456789abcdef.{attempt}"));
            await guest.Connection.StartAsync().InTime();
            await guest.CallAsync("Enter", Lobby, "Guest");
            return guest;
        }
    }

    [Fact]
    public async Task An_update_by_the_tracker_keeps_the_place()
    {
        var app = await StartAsync();
        var (zoe, ann) = (await EnterAsync(app, "Zoe", "Zoe"), await EnterAsync(app, "Ann", "Zoe,Ann"));

        await app.Tracker.UpdateAsync(LobbyTopic, "zoe", Owner.Connection(zoe.Connection.ConnectionId!), new Guest("Host"));

        await ann.ReceivesAsync("lobby ~Host = Host,Ann");
        Assert.Equal("""{"name":"Ann"}""", $"{app.Tracker.GetByKey(LobbyTopic, "ann").Single().Meta}");
    }

    [Fact]
    public async Task An_untrack_by_the_tracker_returns_when_the_member_has_left_the_group()
    {
        // The clock is frozen, because the call waits for the group for one second at most.
        var app = await StartAsync(
            add: HubApp.BatchingClock(new FakeTimeProvider())
                + (services => services.AddSingleton(typeof(HubLifetimeManager<>), typeof(SlowGroups<>))),
            configure: options => options.DiffWindowMax = TimeSpan.Zero,
            hasBackplane: false
        );
        var zoe = await EnterAsync(app, "Zoe", "Zoe");

        await app.Tracker.UntrackAsync(LobbyTopic, "zoe", Owner.Connection(zoe.Connection.ConnectionId!)).InTime();
        await app.Services.GetRequiredService<IHubContext<GuestsHub>>().Clients.Group(Lobby).SendAsync("said", "secret");

        await zoe.HasReceivedNothingAsync();
    }

    [Fact]
    public async Task Group_messages_reach_other_servers_without_a_backplane_in_the_code()
    {
        var (first, second) = (await StartAsync(hasBackplane: false), await StartAsync(hasBackplane: false));
        var (ann, outsider) = (await EnterAsync(first, "Ann", "Ann"), await ConnectAsync(second, "out"));

        await outsider.CallAsync("Say", Lobby, "hello");

        await ann.ReceivesAsync("hello");
    }

    [Fact]
    public async Task A_change_costs_each_connection_of_one_account_only_its_own_member()
    {
        const int Connections = 100;
        var allocated = new ConcurrentQueue<long>();
        var app = await StartAsync(rooms => (rooms.MemberPerConnection, rooms.OnChanged) = (true, (client, room) =>
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                var me = room.Me;
                if (room.Changed.Count > 0)
                    allocated.Enqueue(GC.GetAllocatedBytesForCurrentThread() - before);
                return Task.FromResult(me);
            }));
        var tabs = await Task.WhenAll(Enumerable.Range(0, Connections).Select(_ => ConnectAsync(app, "kiosk")));

        // This tab is in every first list, so its change cannot be combined with its join.
        await tabs[0].CallAsync("Enter", Lobby, "Kiosk");
        await Task.WhenAll(tabs[1..].Select(tab => tab.CallAsync("Enter", Lobby, "Kiosk")));

        await tabs[0].CallAsync("Rename", Lobby, "Changed");

        await Expect.UntilAsync(() => allocated.Count > Connections / 2, "the callbacks");
        Assert.InRange(allocated.Order().ElementAt(Connections / 4), 1, 4_000);
    }

    private static IEnumerable<string> MetasOfAnn(HubApp app) =>
        app.Tracker.GetByKey(LobbyTopic, "ann").Select(tab => tab.Meta.As<Guest>()!.Name);

    /// <summary>Breaks the client's socket, and returns when the server has tracked it again.</summary>
    private static async Task ResumeAsync(HubApp app, Balancer balancer, GuestClient client)
    {
        balancer.Partition();
        balancer.Heal();

        // The server reads this call only after it has queued its own call to resume.
        await client.CallAsync("Enter", "attic", "Bob");
        while (await client.NextAsync() != "attic first = Bob") { }
        await app.Tracker.WaitForIdleAsync().InTime();
    }

    private async Task<(HubApp App, Balancer Balancer, GuestClient Client)> StartWithResumableClientAsync(
        string? user,
        string hocon = "",
        Func<HubRoom<Guest>, Guest, PresenceAccess>? admit = null
    )
    {
        UsesSockets = true;
        var app = await StartAsync(
            rooms => (rooms.Admit, rooms.OnRemoved) = (admit, (client, removal) => client.SendAsync("said", $"removed: {removal.Reason}")),
            hocon: hocon
        );
        var balancer = DisposeAfterTest(new Balancer(app.Url));
        var client = DisposeAfterTest(new GuestClient(balancer.Url, user, builder => builder.WithStatefulReconnect()));
        await client.Connection.StartAsync().InTime();
        await client.CallAsync("Enter", Lobby, "Bob");
        await client.ReceivesAsync("lobby first = Bob");
        return (app, balancer, client);
    }

    /// <summary>Like a backplane that needs a round trip to remove a connection from a group.</summary>
    private sealed class SlowGroups<THub>(ILogger<DefaultHubLifetimeManager<THub>> logger) : DefaultHubLifetimeManager<THub>(logger)
        where THub : Hub
    {
        public override async Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancellationToken);
            await base.RemoveFromGroupAsync(connectionId, groupName, cancellationToken);
        }
    }
}
