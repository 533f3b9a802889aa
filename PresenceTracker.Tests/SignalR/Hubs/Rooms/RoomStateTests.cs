namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomStateTests : TablesTest
{
    [Fact]
    public async Task A_state_is_set_before_anyone_enters_and_reaches_the_members_on_every_server()
    {
        var servers = await StartServersAsync(2);
        Assert.Null(RoomsOf(servers[0]).FindState(Lobby));

        await UpdateAsync(servers[0], table => table);
        Assert.Equal(new Table(), RoomsOf(servers[1]).FindState(Lobby));
        var ann = await EnterAsync(servers[1], "Ann");
        await UpdateAsync(servers[0], table => table with { Story = "Lögin" });

        await ann.ReceivesAsync($"{new Table(Story: "Lögin")}");
        Assert.Equal("""{"name":"Ann"}""", $"{servers[1].Tracker.List("room:lobby").Single().Meta}");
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

            Assert.All(servers, server => Assert.Equal(expected, RoomsOf(server).FindState(room)));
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

        Assert.Equal(new Table(Position: 50), rooms.FindState(Lobby));
        released.SetResult();
        await slow.InTime();
    }

    [Fact]
    public async Task A_state_survives_when_every_server_is_killed_in_turn()
    {
        var servers = await StartServersAsync(2);
        await UpdateAsync(servers[0], table => table with { Story = "kept" });

        foreach (var server in servers)
        {
            await KillAsync(server);
            await StartServersAsync(1);
        }

        Assert.All(Servers, server => Assert.Equal("kept", RoomsOf(server).FindState(Lobby)?.Story));
    }

    [Fact]
    public async Task Both_sides_of_a_partition_keep_their_changes_and_their_clients_agree_afterwards()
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
            while (await client.NextAsync() != $"{new Table(IsPaused: true, Position: 7)}") { }
        }

        Assert.All(servers, server => Assert.Equal("Ann,Bob", NamesIn(server)));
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

        Assert.InRange(
            await Time.UntilAsync(() => servers.All(server => RoomsOf(server).FindState(Lobby) is null)),
            Seconds(8),
            Seconds(12)
        );
        await Time.UntilAsync(() => servers.All(server => server.Tracker.RoomStates.All.IsEmpty));
        await UpdateAsync(servers[1], table => table with { Position = 1 });
        Assert.Equal(new Table(Position: 1), RoomsOf(servers[0]).FindState(Lobby));
    }

    [Fact]
    public async Task A_state_that_is_too_large_and_too_many_rooms_get_clear_errors_while_open_rooms_work()
    {
        var rooms = RoomsOf((await StartServersAsync(1, "presence.limits.rooms-size = 16 KiB\n"))[0]);
        Task WriteAsync(string room, int length) => rooms.UpdateStateAsync(room, table => table with { Story = new string('x', length) });

        var tooLarge = await Assert.ThrowsAnyAsync<HubException>(() => WriteAsync(Lobby, 5_000));
        var tooMany = await Assert.ThrowsAnyAsync<HubException>(async () =>
        {
            for (var room = 0; room < 100; room++)
                await WriteAsync($"{room}", 100);
        });
        await WriteAsync("0", 4_000).InTime();

        Assert.Matches("room state.*at most 4096 bytes", tooLarge.Message);
        Assert.StartsWith("The server cannot open more rooms", tooMany.Message, StringComparison.Ordinal);
        Assert.Null(rooms.FindState(Lobby));
    }
}
