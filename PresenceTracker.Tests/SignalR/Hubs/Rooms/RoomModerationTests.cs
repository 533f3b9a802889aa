namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>The list of rooms, unlisted viewers, and removing members.</summary>
public sealed class RoomModerationTests : TablesTest
{
    [Fact]
    public async Task The_list_of_rooms_has_sizes_and_states_and_changes_at_most_once_per_second()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[1], table => table with { Seats = 8 }, "attic");
        await EnterAsync(servers[1], "Ann");
        await EnterAsync(servers[1], "Eve", "View");
        var watcher = await ConnectAsync(servers[0], user: null);

        await Time.RunAsync(watcher.CallAsync("WatchRooms"));
        await watcher.ReceivesAsync("rooms attic:0/8,lobby:1/2");
        for (var seats = 1; seats <= 20; seats++)
        {
            await UpdateAsync(servers[1], table => table with { Seats = seats });
            await Time.AdvanceAsync(Seconds(0.1));
        }

        await Time.AdvanceAsync(Seconds(5));
        var calls = 1;
        while (await watcher.NextAsync() != "rooms attic:0/8,lobby:1/20")
            calls++;
        Assert.InRange(calls, 1, 4);
        await Time.RunAsync(watcher.CallAsync("UnwatchRooms"));
        await UpdateAsync(servers[1], table => table with { Seats = 3 });
        await Time.AdvanceAsync(Seconds(3));
        await Time.RunAsync(watcher.HasReceivedNothingAsync());
        Assert.Equal([new("attic", 0, new(Seats: 8)), new("lobby", 1, new(Seats: 3))], await RoomsOf(servers[0]).ListRoomsAsync());
    }

    [Fact]
    public async Task The_list_of_rooms_counts_no_invisible_user_and_no_user_who_is_hidden_from_its_client()
    {
        var servers = await StartServersAsync(2);
        (Privacy.Invisible, Privacy.HiddenFromBob) = ("eve", ["ann"]);
        var (bob, cat) = (await ConnectAsync(servers[0], "bob"), await ConnectAsync(servers[0], "cat"));
        await Time.RunAsync(Task.WhenAll(bob.CallAsync("WatchRooms"), cat.CallAsync("WatchRooms")));
        await bob.ReceivesAsync("rooms ");

        await EnterAsync(servers[1], "Eve");
        await EnterAsync(servers[1], "Ann");
        await Time.AdvanceAsync(Seconds(2));
        Assert.Equal((null, "rooms lobby:1/2"), (await LastEventAsync(bob), await LastEventAsync(cat)));

        await EnterAsync(servers[1], "Dan");
        await Time.AdvanceAsync(Seconds(2));
        Assert.Equal(("rooms lobby:1/2", "rooms lobby:2/2"), (await LastEventAsync(bob), await LastEventAsync(cat)));

        Privacy.HiddenFromBob = ["ann", "dan"];
        await Time.RunAsync(servers[0].Tracker.ReauthorizeAsync("bob"));
        await Time.AdvanceAsync(Seconds(2));
        Assert.Equal("rooms ", await LastEventAsync(bob));
    }

    [Fact]
    public async Task A_slow_watcher_ends_with_the_current_list_after_a_change_that_was_undone_within_a_second()
    {
        var (isBlocked, released) = (false, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Configure = options =>
            options.OnRoomsChanged = async (client, rooms) =>
            {
                isBlocked = rooms is [{ Count: 1 }];
                await (isBlocked ? released.Task : Task.CompletedTask);
                await client.SendAsync("said", $"{rooms.Sum(room => room.Count)} members");
            };
        var server = (await StartServersAsync(1))[0];
        var watcher = await ConnectAsync(server, user: null);
        await Time.RunAsync(watcher.CallAsync("WatchRooms"));
        await EnterAsync(server, "Ann");
        await Time.UntilAsync(() => isBlocked);
        await EnterAsync(server, "Bob");
        await Time.AdvanceAsync(Seconds(1));

        var cat = await EnterAsync(server, "Cat");
        Assert.Equal(3, (await RoomsOf(server).ListRoomsAsync()).Single().Count);
        released.SetResult();
        await Time.AdvanceAsync(Seconds(0.1));
        await Time.RunAsync(cat.CallAsync("Leave", Lobby));
        await Time.AdvanceAsync(Seconds(3));

        Assert.Equal("2 members", await LastEventAsync(watcher));
    }

    [Fact]
    public async Task An_unlisted_viewer_gets_the_room_and_its_messages_and_appears_only_when_it_enters()
    {
        var servers = await StartServersAsync(2);
        var (ann, eve) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Eve", "View"));

        await Time.RunAsync(ann.CallAsync("Say", Lobby, "hello"));
        await Time.RunAsync(Task.WhenAll(ann.ReceivesAsync("hello"), eve.ReceivesAsync("hello")));
        Assert.Equal("Ann", RoomReport.NamesOf(eve.Rooms[Lobby].Members));
        await Time.RunAsync(eve.CallAsync("Enter", Lobby, "Eve"));

        await Time.RunAsync(ann.ReceivesAsync("lobby +Eve = Ann,Eve"));
    }

    [Fact]
    public async Task An_unlisted_viewer_is_not_found_as_a_member()
    {
        var eve = await EnterAsync((await StartServersAsync(1))[0], "Eve", "View");

        Assert.Null(await ResultAsync(eve.FindAsync()));
        Assert.Null(await ResultAsync(eve.FindAsync(Lobby)));

        await Time.RunAsync(eve.CallAsync("Enter", Lobby, "Eve"));
        await Time.RunAsync(eve.CallAsync("View", "attic", "Eve"));
        Assert.Equal(Lobby, (await ResultAsync(eve.FindAsync()))?.Room);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_removed_member_learns_why_and_gets_nothing_more(bool perConnection)
    {
        Configure = options => options.MemberPerConnection = perConnection;
        var servers = await StartServersAsync(2);
        var (ann, bob) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Bob"));
        var rooms = RoomsOf(servers[0]);

        Assert.True(await ResultAsync(rooms.RemoveAsync(Lobby, rooms.List(Lobby)[1].Id, "Too slow.")));

        await Time.RunAsync(Task.WhenAll(bob.ReceivesAsync("removed from lobby: Too slow."), ann.SeesAsync("Ann")));
        await Time.RunAsync(ann.CallAsync("Say", Lobby, "secret"));
        await Time.RunAsync(bob.HasReceivedNothingAsync());
        Assert.False(await ResultAsync(rooms.RemoveAsync(Lobby, "nobody")));
    }

    [Fact]
    public async Task A_ban_takes_the_name_of_the_room()
    {
        var server = (await StartServersAsync(1))[0];
        await EnterAsync(server, "Bob");

        await Time.RunAsync(RoomsOf(server).BanAsync(Lobby, "bob", TimeSpan.FromMinutes(5), "spam"));

        Assert.Equal("", NamesIn(server));
        Assert.Contains(
            "spam",
            await ResultAsync((await ConnectAsync(server, "bob")).FailsAsync("Enter", Lobby, "Bob")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Closing_a_room_removes_members_and_viewers_on_all_servers_and_discards_its_state()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[1], table => table with { Story = "secret" });
        var (ann, eve) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Eve", "View"));

        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync(Lobby, "Game over."));

        await Time.RunAsync(ann.ReceivesAsync("removed from lobby: Game over."));
        var next = await ResultAsync(eve.NextAsync());
        Assert.Equal("removed from lobby: Game over.", next == "lobby -Ann = " ? await ResultAsync(eve.NextAsync()) : next);
        await Time.UntilAsync(() => servers.All(server => Completed(RoomsOf(server).ListRoomsAsync()).Count == 0));
        await Time.RunAsync(eve.CallAsync("Enter", Lobby, "Eve"));
        await eve.ReceivesAsync($"{new Table()}", "lobby first = Eve");
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    [InlineData(1, 2)]
    public async Task A_room_that_is_opened_again_while_its_close_waits_for_a_silent_server_keeps_its_new_state(int server, int closeCount)
    {
        var servers = await StartServersAsync(3);
        await UpdateAsync(servers[0], table => table with { Seats = 8, Story = "old" });
        var ann = await EnterAsync(servers[server], "Ann");
        await KillAsync(servers[2]);
        List<Task> closes = [];
        while (closes.Count < closeCount)
        {
            closes.Add(RoomsOf(servers[0]).CloseAsync(Lobby, "Game over."));
            await Time.AdvanceAsync(Seconds(0.2));
        }

        await Time.RunAsync(ann.ReceivesAsync("removed from lobby: Game over."));
        Assert.DoesNotContain(closes, close => close.IsCompleted);
        var entry = ann.CallAsync("Enter", Lobby, "Ann");
        var found = RoomsOf(servers[server]).FindStateAsync(Lobby);
        var update = RoomsOf(servers[server]).UpdateStateAsync(Lobby, table => table with { Seats = 8, Position = 7 });
        Assert.InRange(await Time.UntilAsync(() => found.IsCompleted), TimeSpan.Zero, Seconds(1));
        await Time.RunAsync(Task.WhenAll([entry, update, .. closes]));
        await Time.AdvanceAsync(Seconds(1));

        Assert.All(Servers, each => Assert.Equal((new Table(Seats: 8, Position: 7), "Ann"), (StateOf(each), NamesIn(each))));
        Assert.Null((await found)?.Story);
        Assert.DoesNotContain("old", await ResultAsync(ann.NextAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_room_accepts_updates_again_if_the_server_that_closes_it_fails_midway()
    {
        var servers = await StartServersAsync(3);
        var ann = await EnterAsync(servers[1], "Ann");
        await KillAsync(servers[2]);
        _ = RoomsOf(servers[0]).CloseAsync(Lobby, "Game over.");
        await Time.RunAsync(ann.ReceivesAsync("removed from lobby: Game over."));
        await KillAsync(servers[0]);

        var update = RoomsOf(servers[1]).UpdateStateAsync(Lobby, table => table with { Position = 7 });

        Assert.InRange(await Time.UntilAsync(() => update.IsCompleted), TimeSpan.Zero, Seconds(2));
        Assert.Equal(7, (await update).Position);
    }

    [Fact]
    public async Task A_member_who_enters_through_a_server_that_has_missed_the_close_is_removed_and_sees_no_new_room()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Story = "old" });
        Isolate(servers[1]);
        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync(Lobby, "Game over."));
        await UpdateAsync(servers[0], table => table with { Story = "secret" });
        var ann = await EnterAsync(servers[1], "Ann");

        Reconnect(servers[1]);
        await Time.UntilAsync(() => StateOf(servers[1])?.Story == "secret");

        Assert.Null(await ResultAsync(ann.FindAsync()));
        await Time.RunAsync(ann.ReceivesAsync("removed from lobby: The room has been closed."));
    }
}
