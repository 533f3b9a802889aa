using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomStateTests : TablesTest
{
    [Fact]
    public async Task A_state_is_set_before_anyone_enters_and_reaches_the_members_on_every_server()
    {
        var servers = await StartServersAsync(2);
        Assert.Null(StateOf(servers[0]));

        await UpdateAsync(servers[0], table => table);
        Assert.Equal(new Table(), StateOf(servers[1]));
        var ann = await EnterAsync(servers[1], "Ann");
        await UpdateAsync(servers[0], table => table with { Story = "Lögin" });

        await ann.ReceivesAsync($"{new Table(Story: "Lögin")}");
        Assert.Equal("""{"name":"Ann"}""", $"{servers[1].Tracker.List("room:lobby").Single().Meta}");
    }

    [Fact]
    public async Task A_callback_gets_the_state_of_its_previous_call()
    {
        Configure = options =>
            options.OnChanged = (client, room) =>
                client.SendAsync("said", $"{room.PreviousState?.Position} to {room.State.Position}: {room.HasNewState}");
        var server = (await StartServersAsync(1))[0];
        await UpdateAsync(server, table => table with { Position = 1 });
        var ann = await ConnectAsync(server, "ann");

        await Time.RunAsync(ann.CallAsync("Enter", Lobby, "Ann"));
        await UpdateAsync(server, table => table with { Position = 2 });
        await UpdateAsync(server, table => table with { Position = 2 });
        await EnterAsync(server, "Bob");

        await ann.ReceivesAsync(" to 1: True", "1 to 2: True", "2 to 2: False");
    }

    [Fact]
    public async Task A_pause_and_a_seek_at_once_on_two_servers_both_stay()
    {
        var servers = await StartServersAsync(3);
        for (var race = 1; race <= (LongTests.AreOn ? 200 : 10); race++)
        {
            // Every second race is the first write of its room.
            var (room, expected) = ($"{race / 2}", new Table(IsPaused: race % 2 == 0, Position: race));
            await Time.RunAsync(
                Task.WhenAll(
                    RoomsOf(servers[0]).UpdateStateAsync(room, table => table with { IsPaused = expected.IsPaused }),
                    RoomsOf(servers[1]).UpdateStateAsync(room, table => table with { Position = expected.Position })
                )
            );

            Assert.All(servers, server => Assert.Equal(expected, StateOf(server, room)));
        }
    }

    [Fact]
    public async Task The_functions_for_a_room_run_one_at_a_time_and_one_that_throws_or_waits_harms_nothing()
    {
        var rooms = RoomsOf((await StartServersAsync(1))[0]);
        var (blocked, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        var slow = Task.Run(() =>
            rooms.UpdateStateAsync("attic", table => blocked.TrySetResult() && released.Task.Wait(Expect.WaitTimeout) ? table : null!)
        );
        await blocked.Task.InTime();

        await Task.WhenAll(
                Enumerable
                    .Range(0, 50)
                    .Select(_ => Task.Run(() => rooms.UpdateStateAsync(Lobby, table => table with { Position = table.Position + 1 })))
            )
            .InTime();
        await Assert.ThrowsAsync<IOException>(() => rooms.UpdateStateAsync(Lobby, _ => throw new IOException()));

        Assert.Equal(new Table(Position: 50), await rooms.FindStateAsync(Lobby));
        released.SetResult();
        await slow.InTime();
    }

    [Fact]
    public async Task A_vote_and_a_reveal_at_once_leave_every_screen_with_both()
    {
        Configure = options =>
            options.OnChanged = (client, room) => client.SendAsync("said", $"{room.State.Position} {RoomReport.NamesOf(room.Members)}");
        var servers = await StartServersAsync(3);
        GuestClient[] clients =
        [
            await EnterAsync(servers[0], "Ann"),
            await EnterAsync(servers[1], "Bob"),
            await EnterAsync(servers[2], "Cat"),
        ];

        for (var race = 1; race <= (LongTests.AreOn ? 200 : 6); race++)
        {
            // The reveal comes from each server in turn, and every second vote is deferred.
            if (race % 2 == 0)
                await Time.RunAsync(clients[0].CallAsync("Rename", Lobby, "undecided"));
            await Time.RunAsync(
                Task.WhenAll(clients[0].CallAsync("Rename", Lobby, $"vote{race}"), clients[race % 3].CallAsync("Seek", Lobby, race))
            );
            await Time.AdvanceAsync(Seconds(0.3));

            foreach (var client in clients)
                Assert.Equal($"{race} vote{race},Bob,Cat", await LastEventAsync(client));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_state_survives_its_creator_and_the_replacement_of_every_server(bool isKilled)
    {
        var servers = await StartServersAsync(3);
        await UpdateAsync(servers[0], table => table with { Story = "kept" });

        foreach (var server in servers)
        {
            Servers.Remove(server);
            await (isKilled ? KillAsync(server) : Time.RunAsync(server.StopAsync()));
            await StartServersAsync(1);

            Assert.All(Servers, running => Assert.Equal("kept", StateOf(running)?.Story));
        }
    }

    [Fact]
    public async Task Servers_that_start_together_have_the_states_without_waiting_for_a_timeout()
    {
        var first = (await StartServersAsync(1))[0];
        await UpdateAsync(first, table => table with { Story = "kept" });
        var began = Time.GetTimestamp();

        var nodes = Enumerable.Range(0, 4).Select(_ => StartNode(options => options.Seeds.Add(first.Tracker.Self.Address))).ToList();
        var values = await ResultAsync(Task.WhenAll(nodes.Select(StateWhenReadyAsync)));

        Assert.All(values, value => Assert.Equal(first.Tracker.RoomStates["room:lobby"], value));
        Assert.InRange(Time.GetElapsedTime(began), TimeSpan.Zero, Seconds(4.5));

        static async Task<RoomValue> StateWhenReadyAsync(PresenceNode node)
        {
            await node.Tracker.Ready;
            return node.Tracker.RoomStates["room:lobby"];
        }
    }

    [Fact]
    public async Task A_read_on_a_starting_server_waits_for_the_rooms()
    {
        var first = (await StartServersAsync(1))[0];
        await UpdateAsync(first, table => table with { Story = "kept" });
        await AddServerAsync(waitsUntilReady: false);

        var (state, rooms) = (RoomsOf(Servers[1]).FindStateAsync(Lobby), RoomsOf(Servers[1]).ListRoomsAsync());

        Assert.Equal(("kept", Lobby), ((await ResultAsync(state))?.Story, (await ResultAsync(rooms)).Single().Name));
    }

    [Fact]
    public async Task A_closed_room_can_be_opened_again_on_a_server_that_has_forgotten_the_close_before_another()
    {
        Configure = options => options.IdleTimeout = Seconds(8);
        var first = (await StartServersAsync(1))[0];
        await Time.RunAsync(RoomsOf(first).CloseAsync(Lobby));
        await Time.AdvanceAsync(Seconds(5));
        var second = (await StartServersAsync(1))[1];
        await Time.UntilAsync(() => first.Tracker.RoomStates.All.IsEmpty);
        Assert.NotEmpty(second.Tracker.RoomStates.All);

        await UpdateAsync(first, table => table);
        await Time.AdvanceAsync(Seconds(1));

        Assert.All(Servers, server => Assert.Equal(new Table(), StateOf(server)));
    }

    [Fact]
    public async Task Both_sides_of_a_partition_go_on_and_the_state_of_one_wins_as_a_whole()
    {
        var servers = await StartServersAsync(2);
        var (ann, bob) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Bob"));
        var (one, other) = (InMemoryTransport.Of(servers[0].Tracker), InMemoryTransport.Of(servers[1].Tracker));
        one.Partition(other);

        await UpdateAsync(servers[0], table => table with { IsPaused = true });
        await UpdateAsync(servers[1], table => table with { Position = 7 });
        await Time.AdvanceAsync(Seconds(25));
        one.Heal(other);
        await Time.AdvanceAsync(Seconds(30));

        foreach (var client in new[] { ann, bob })
        {
            while (await client.NextAsync() != $"{new Table(Position: 7)}") { }
        }

        Assert.All(servers, server => Assert.Equal((new Table(Position: 7), "Ann,Bob"), (StateOf(server), NamesIn(server))));
    }

    [Fact]
    public async Task A_room_ends_only_when_it_has_been_empty_for_its_timeout_and_then_starts_afresh()
    {
        Configure = options => options.IdleTimeout = Seconds(8);
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Story = "old" });
        var viewer = await EnterAsync(servers[1], "Eve", "View");

        await Time.AdvanceAsync(Seconds(25));
        await Time.RunAsync(viewer.CallAsync("Leave", Lobby));

        Assert.InRange(await Time.UntilAsync(() => servers.All(server => StateOf(server) is null)), Seconds(8), Seconds(12));
        await Time.UntilAsync(() => servers.All(server => server.Tracker.RoomStates.All.IsEmpty));
        await UpdateAsync(servers[1], table => table with { Position = 1 });
        Assert.Equal(new Table(Position: 1), StateOf(servers[0]));
    }

    [Fact]
    public async Task A_state_that_is_too_large_and_too_many_rooms_get_clear_errors_while_open_rooms_work()
    {
        var rooms = RoomsOf((await StartServersAsync(1, "presence.limits.rooms-size = 16 KiB\n"))[0]);
        Task WriteAsync(string room, int length) => rooms.UpdateStateAsync(room, table => table with { Story = new string('x', length) });

        var tooLarge = await Assert.ThrowsAnyAsync<HubException>(() => WriteAsync(Lobby, 33_000));
        var tooMany = await Assert.ThrowsAnyAsync<HubException>(async () =>
        {
            for (var room = 0; room < 100; room++)
                await WriteAsync($"{room}", 100);
        });
        await WriteAsync("0", 4_000).InTime();
        await Time.RunAsync(rooms.CloseAsync("never opened"));

        Assert.Matches("room state.*at most 32768 bytes", tooLarge.Message);
        Assert.StartsWith("The server cannot open more rooms", tooMany.Message, StringComparison.Ordinal);
        Assert.Null(await rooms.FindStateAsync(Lobby));
    }
}
