using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>A room's decisions have one order, whichever servers make them.</summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomOrderTests : TablesTest
{
    private static int Races => LongTests.AreOn ? 200 : 5;

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task Updates_of_one_property_at_once_on_all_servers_all_stay(int serverCount)
    {
        var servers = await StartServersAsync(serverCount);
        for (var race = 0; race < Races; race++)
        {
            var room = $"{race}";
            var updates = "abcdef".Select(song => RoomsOf(servers[song % serverCount]).UpdateStateAsync(room, table => Add(table, song)));
            await Time.RunAsync(Task.WhenAll(updates));

            Assert.All(servers, server => Assert.Equal((6, "abcdef"), (StateOf(server, room)!.Position, SongsOn(server, room))));
        }
    }

    [Fact]
    public async Task A_server_that_has_missed_updates_adds_its_own_to_them()
    {
        var servers = await StartServersAsync(3);
        await UpdateAsync(servers[0], table => Add(table, 'a'));
        Isolate(servers[2]);
        foreach (var song in "bcdefghijklmnopqrstu")
            await UpdateAsync(servers[0], table => Add(table, song));

        var late = RoomsOf(servers[2]).UpdateStateAsync(Lobby, table => Add(table, 'v'));
        await Time.AdvanceAsync(Seconds(0.1));
        Reconnect(servers[2]);
        await Time.RunAsync(late);
        await Time.AdvanceAsync(Seconds(2));

        Assert.All(servers, server => Assert.Equal("abcdefghijklmnopqrstuv", SongsOn(server)));
    }

    [Fact]
    public async Task Of_two_functions_that_reject_a_room_with_a_host_one_succeeds()
    {
        var servers = await StartServersAsync(2);
        for (var race = 0; race < Races; race++)
        {
            var room = $"{race}";
            Task<Exception> CreateAsync(int server, string host) =>
                Record.ExceptionAsync(() =>
                    RoomsOf(servers[server])
                        .UpdateStateAsync(room, table => table.Story is null ? new(Story: host, Notes: host) : throw new IOException())
                );

            var errors = await ResultAsync(Task.WhenAll(CreateAsync(0, "ann"), CreateAsync(1, "bob")));

            Assert.IsType<IOException>(Assert.Single(errors, error => error is not null));
            var winner = errors[0] is null ? "ann" : "bob";
            Assert.All(servers, server => Assert.Equal(new Table(Story: winner, Notes: winner), StateOf(server, room)));
        }
    }

    [Fact]
    public async Task A_game_that_each_member_s_callback_starts_is_started_once()
    {
        var starts = 0;
        Configure = options =>
            options.OnChanged = async (client, room) =>
            {
                if (room.Members.Count(member => member.Meta.Name == "ready") < 2 || room.State.IsPaused)
                    return;

                var isStarter = false;
                var rooms = client.Services.GetRequiredService<HubRooms<Guest, Table>>();
                await rooms.UpdateStateAsync(room.Name, table =>
                {
                    isStarter = !table.IsPaused;
                    return table with { IsPaused = true };
                });
                Interlocked.Add(ref starts, isStarter ? 1 : 0);
            };
        var servers = await StartServersAsync(2);
        GuestClient[] players = [await ConnectAsync(servers[0], "ann"), await ConnectAsync(servers[1], "bob")];
        for (var race = 1; race <= Races; race++)
        {
            await Time.RunAsync(Task.WhenAll(players.Select(player => player.CallAsync("Enter", $"{race}", "ready"))));
            await Time.AdvanceAsync(Seconds(0.4));
            await Time.RunAsync(Task.WhenAll(players.Select(player => player.CallAsync("Leave", $"{race}"))));

            Assert.Equal(race, starts);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public async Task A_function_sees_the_member_updates_that_another_server_has_yet_to_publish(int memberCount)
    {
        var servers = await StartServersAsync(2);
        List<GuestClient> members = [];
        while (members.Count < memberCount)
        {
            members.Add(await ConnectAsync(servers[0], $"user{members.Count}"));
            await Time.RunAsync(members[^1].CallAsync("Enter", Lobby, "new"));
        }

        // The long names of 30 members need several messages.
        var (rooms, latest) = (RoomsOf(servers[1]), new string('x', 3_900));
        await Time.RunAsync(Task.WhenAll(members.Select(member => member.CallAsync("Rename", Lobby, "ready"))));
        await Time.RunAsync(Task.WhenAll(members.Select(member => member.CallAsync("Rename", Lobby, latest))));
        await UpdateAsync(servers[1], table => table with { Position = rooms.List(Lobby).Count(member => member.Meta.Name == latest) });

        Assert.Equal(memberCount, StateOf(servers[1])!.Position);
    }

    [Fact]
    public async Task A_function_that_waits_behind_another_sees_a_member_update_from_that_time()
    {
        var servers = await StartServersAsync(3);
        var (ann, rooms) = (await EnterAsync(servers[0], "Ann"), RoomsOf(servers[1]));
        await UpdateAsync(servers[1], table => table);
        Isolate(servers[2]);
        var first = rooms.UpdateStateAsync(Lobby, table => table with { Position = 1 });
        await Time.AdvanceAsync(Seconds(0.05));

        await Time.RunAsync(ann.CallAsync("Rename", Lobby, "ready"));
        var second = rooms.TryUpdateStateAsync(Lobby, room => room.State with { Story = room.Members[0].Meta.Name });
        await Time.AdvanceAsync(Seconds(0.05));
        Reconnect(servers[2]);
        await Time.RunAsync(Task.WhenAll(first, second));

        Assert.Equal(new Table(Position: 1, Story: "ready"), StateOf(servers[2]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_game_that_starts_while_a_newcomer_enters_has_exactly_the_members_that_it_counted(int serverCount)
    {
        var (isDeciding, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        Configure = options =>
            options.Admit = (room, _) =>
            {
                isDeciding.TrySetResult();
                Assert.True(released.Task.Wait(Expect.WaitTimeout));
                return room.State.IsPaused ? PresenceAccess.Refused("The game has started.") : PresenceAccess.Allowed;
            };
        var servers = await StartServersAsync(serverCount);
        var (ann, rooms) = (await ConnectAsync(servers[0], "ann"), RoomsOf(servers[^1]));

        var entry = ann.CallAsync("Enter", Lobby, "Ann");
        await isDeciding.Task.InTime();
        var start = rooms.UpdateStateAsync(Lobby, table => table with { IsPaused = true, Position = rooms.List(Lobby).Count });
        released.SetResult();
        await Time.RunAsync(Task.WhenAll(entry, start));

        Assert.Equal(1, (await start).Position);
    }

    [Fact]
    public async Task A_seat_stays_taken_while_the_server_that_gave_it_is_silent_and_its_member_is_not_listed_yet()
    {
        Configure = options =>
            options.Admit = (room, _) => room.Members.Count >= 2 ? PresenceAccess.Refused("The table is full.") : PresenceAccess.Allowed;
        var servers = await StartServersAsync(2, "\npresence.flush-window = 400 ms");
        var (ann, bob) = (await ConnectAsync(servers[0], "ann"), await ConnectAsync(servers[0], "bob"));
        var cat = await ConnectAsync(servers[1], "cat");

        // The first change opens the flush window, in which the second one waits.
        await Time.RunAsync(ann.CallAsync("Enter", Lobby, "Ann"));
        await Time.RunAsync(bob.CallAsync("Enter", Lobby, "Bob"));
        Isolate(servers[0]);

        Assert.Equal("Ann", NamesIn(servers[1]));
        Assert.EndsWith("The table is full.", await ResultAsync(cat.FailsAsync("Enter", Lobby, "Cat")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_update_from_a_server_that_has_missed_the_close_fails_and_the_room_stays_closed()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Notes = "password" });
        var bob = await EnterAsync(servers[1], "Bob");
        Isolate(servers[1]);
        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync(Lobby, "Game over."));

        var late = Record.ExceptionAsync(() => bob.CallAsync("Seek", Lobby, 7));
        await Time.AdvanceAsync(Seconds(0.1));
        Reconnect(servers[1]);
        await Time.AdvanceAsync(Seconds(4));

        Assert.All(servers, server => Assert.Equal((null, ""), (StateOf(server), NamesIn(server))));
        Assert.EndsWith("The room has been closed.", (await late).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_entry_through_a_server_that_has_missed_the_close_does_not_reach_the_next_room_of_that_name()
    {
        Configure = options => options.Admit = (_, _) => PresenceAccess.Allowed;
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Notes = "old password" });
        var bob = await ConnectAsync(servers[1], "bob");
        Isolate(servers[1]);
        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync(Lobby));
        await UpdateAsync(servers[0], table => table with { Notes = "new password" });

        var late = bob.FailsAsync("Enter", Lobby, "Bob");
        await Time.AdvanceAsync(Seconds(0.1));
        Reconnect(servers[1]);

        Assert.EndsWith("The room has been closed.", await ResultAsync(late), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_room_that_one_side_of_a_partition_has_closed_stays_closed_although_the_other_wrote_later()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Notes = "password" });
        Isolate(servers[1]);
        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync(Lobby));
        await UpdateAsync(servers[1], table => Add(table, 'a'));

        Reconnect(servers[1]);
        await Time.AdvanceAsync(Seconds(5));

        Assert.All(servers, server => Assert.Null(StateOf(server)));
    }

    [Fact]
    public async Task A_silent_server_delays_one_update_by_a_second_and_the_survivor_goes_on()
    {
        var servers = await StartServersAsync(2);
        await KillAsync(servers[1]);

        foreach (var waitMax in new[] { Seconds(1), TimeSpan.Zero })
        {
            var update = RoomsOf(servers[0]).UpdateStateAsync(Lobby, table => Add(table, 'a'));
            Assert.InRange(await Time.UntilAsync(() => update.IsCompletedSuccessfully), TimeSpan.Zero, waitMax);
        }
    }

    private static Table Add(Table table, char song) => table with { Story = table.Story + song, Position = table.Position + 1 };

    private static string SongsOn(HubApp server, string room = Lobby) => string.Concat(StateOf(server, room)!.Story!.Order());
}
