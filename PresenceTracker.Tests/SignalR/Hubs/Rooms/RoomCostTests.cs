namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>What rooms cost stays bounded, however many are closed and however fast they change.</summary>
public sealed class RoomCostTests : TablesTest
{
    [Fact]
    public async Task Closed_rooms_leave_their_memory_to_new_ones()
    {
        var servers = await StartServersAsync(2, "presence.limits.rooms-size = 16 KiB\n");
        for (var room = 0; room < 150; room++)
        {
            await UpdateAsync(servers[room % 2], table => table, $"{room}");
            await Time.RunAsync(RoomsOf(servers[0]).CloseAsync($"{room}"));
        }

        await Time.AdvanceAsync(Seconds(1));
        Assert.All(servers, server => Assert.Empty(Completed(RoomsOf(server).ListRoomsAsync())));
        Assert.All(servers, server => Assert.InRange(server.Tracker.RoomStates.All.Count, 1, 50));
    }

    [Fact]
    public async Task A_watcher_of_a_part_of_the_list_gets_only_that_part_and_only_when_it_changes()
    {
        var server = (await StartServersAsync(1))[0];
        foreach (var room in new[] { "a", "de:1", "en", "en:1", "en:2", "en:3", "fr:1" })
            await UpdateAsync(server, table => table, room);
        var watcher = await ConnectAsync(server, user: null);

        await Time.RunAsync(watcher.CallAsync("WatchSomeRooms", "en:", 2));
        await watcher.ReceivesAsync("rooms en:1:0/2,en:2:0/2");
        await UpdateAsync(server, table => table with { Seats = 8 }, "en:3");
        await Time.AdvanceAsync(Seconds(2));
        await Time.RunAsync(watcher.HasReceivedNothingAsync());
        await Time.RunAsync(RoomsOf(server).CloseAsync("en:1"));
        await Time.RunAsync(watcher.ReceivesAsync("rooms en:2:0/2,en:3:0/8"));

        await Time.RunAsync(watcher.CallAsync("WatchSomeRooms", "f", 10));
        await watcher.ReceivesAsync("rooms fr:1:0/2");
    }

    [Fact]
    public async Task A_state_that_changes_in_a_loop_reaches_each_client_once_per_update_interval()
    {
        var servers = await StartServersAsync(2);
        var (ann, bob) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Bob"));

        for (var position = 1; position <= 50; position++)
        {
            await UpdateAsync(servers[0], table => table with { Position = position });
            await Time.AdvanceAsync(Seconds(0.01));
        }

        await Time.AdvanceAsync(Seconds(0.2));
        foreach (var client in new[] { ann, bob })
        {
            var calls = 1;
            while (await client.NextAsync() != $"{new Table(Position: 50)}")
                calls++;
            Assert.InRange(calls, 5, 7);
        }
    }
}
