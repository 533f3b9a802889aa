namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Creating a room, updating it only while it is open, and its callbacks for a deadline and for being empty.</summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomLifeTests : TablesTest
{
    private readonly ConcurrentQueue<(string Room, Tracker Server)> _calls = [];

    private static int Races => LongTests.AreOn ? 200 : 4;

    [Fact]
    public async Task Of_callers_that_create_one_room_at_once_one_succeeds()
    {
        var servers = await StartServersAsync(4);
        for (var race = 0; race < Races; race++)
        {
            var room = $"{race}";
            var creations = servers.Select((server, index) => RoomsOf(server).CreateAsync(room, new(Seats: index, Position: index)));

            var results = await ResultAsync(Task.WhenAll(creations));

            Assert.Single(results, isCreated => isCreated);
            var winner = Array.IndexOf(results, true);
            Assert.All(servers, server => Assert.Equal(new Table(Seats: winner, Position: winner), StateOf(server, room)));
        }
    }

    [Fact]
    public async Task An_update_of_an_open_room_reports_its_change_and_never_opens_a_room()
    {
        var servers = await StartServersAsync(2);
        var (one, other) = (RoomsOf(servers[0]), RoomsOf(servers[1]));
        Task<RoomStateChange<Table>?> CountAsync() =>
            ResultAsync(other.TryUpdateStateAsync(Lobby, room => room.State with { Position = room.Members.Count }));

        Assert.Null(await CountAsync());
        await Time.RunAsync(one.CreateAsync(Lobby, new(Notes: "password")));
        await EnterAsync(servers[0], "Ann");
        Assert.Equal(new(new(Notes: "password"), new(Position: 1, Notes: "password")), await CountAsync());
        await Time.RunAsync(one.CloseAsync(Lobby));

        Assert.Null(await CountAsync());
        Assert.Empty(await other.ListRoomsAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task The_callback_for_an_empty_room_runs_once_each_time_that_the_last_member_has_left(int serverCount)
    {
        Configure = options => options.OnEmpty = (_, room) => Note(room);
        var servers = await StartServersAsync(serverCount);
        GuestClient[] guests = [await ConnectAsync(servers[0], user: null), await ConnectAsync(servers[^1], user: null)];
        await Time.RunAsync(RoomsOf(servers[0]).CreateAsync(Lobby, new()));

        for (var visit = 1; visit <= Races; visit++)
        {
            await Time.RunAsync(Task.WhenAll(guests.Select(guest => guest.CallAsync("Enter", Lobby, "Guest"))));
            await Time.RunAsync(Task.WhenAll(guests.Select(guest => guest.CallAsync("Leave", Lobby))));
            await Time.AdvanceAsync(Seconds(2));

            Assert.Equal(visit, _calls.Count);
        }
    }

    [Fact]
    public async Task A_room_is_not_empty_during_a_reload_or_after_its_close_and_needs_no_state_to_become_empty()
    {
        Configure = options => options.OnEmpty = (_, room) => Note(room);
        var servers = await StartServersAsync(2);
        await Time.RunAsync((await EnterAsync(servers[0], "Ann")).DisposeAsync().AsTask());
        var reloaded = await EnterAsync(servers[1], "Ann");
        await Time.RunAsync(reloaded.CallAsync("Enter", "attic", "Ann"));
        await Time.RunAsync(RoomsOf(servers[0]).CloseAsync("attic"));
        await Time.AdvanceAsync(Seconds(6));
        Assert.Empty(_calls);

        await Time.RunAsync(reloaded.DisposeAsync().AsTask());
        await Time.AdvanceAsync(Seconds(6));

        Assert.Equal(Lobby, Assert.Single(_calls).Room);
        Assert.Empty(await RoomsOf(servers[0]).ListRoomsAsync());
    }

    [Fact]
    public async Task The_callback_for_an_empty_room_does_not_close_it_if_a_member_has_entered_meanwhile()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Configure = options =>
            options.OnEmpty = async (rooms, room) =>
            {
                await Task.WhenAll(Note(room), released.Task);
                await rooms.CloseAsync(room.Name);
            };
        var servers = await StartServersAsync(2);
        await Time.RunAsync(RoomsOf(servers[0]).CreateAsync(Lobby, new()));
        await Time.RunAsync((await EnterAsync(servers[0], "Ann")).CallAsync("Leave", Lobby));
        await Time.UntilAsync(() => !_calls.IsEmpty);

        var bob = await EnterAsync(servers[1], "Bob");
        released.SetResult();
        await Time.AdvanceAsync(Seconds(3));
        Assert.Equal((new Table(), "Bob"), (StateOf(servers[0]), NamesIn(servers[0])));

        await Time.RunAsync(bob.CallAsync("Leave", Lobby));
        await Time.UntilAsync(() => StateOf(servers[0]) is null);
    }

    [Fact]
    public async Task A_callback_closes_a_room_whose_last_member_was_on_a_server_that_is_killed()
    {
        Configure = options => options.OnEmpty = (rooms, room) => rooms.CloseAsync(room.Name);
        var servers = await StartServersAsync(3);
        await Time.RunAsync(RoomsOf(servers[2]).CreateAsync(Lobby, new(IsPaused: true)));
        await EnterAsync(servers[2], "Ann");

        await KillAsync(servers[2]);
        await Time.UntilAsync(() => NamesIn(servers[0]) == "");

        Assert.InRange(await Time.UntilAsync(() => Servers.All(server => StateOf(server) is null)), TimeSpan.Zero, Seconds(2));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Each_deadline_runs_its_callback_once_and_on_time(int serverCount)
    {
        var start = UseDeadlines(
            async (rooms, room) =>
            {
                await Note(room);
                await rooms.TryUpdateStateAsync(room.Name, due =>
                    due.State with
                    {
                        Position = Math.Min(due.State.Position + 1, 20 + Races),
                    }
                );
            }
        );
        var servers = await StartServersAsync(serverCount);
        await Time.RunAsync(RoomsOf(servers[^1]).CreateAsync(Lobby, new(Position: 21)));
        await Time.RunAsync(RoomsOf(servers[0]).CreateAsync("attic", new(Position: 21)));
        await Time.RunAsync(RoomsOf(servers[^1]).UpdateStateAsync("attic", table => table with { Position = 0 }));

        await Time.UntilAsync(() => !_calls.IsEmpty);
        Assert.InRange(Time.GetUtcNow() - start, Seconds(21), Seconds(21.05));
        await Time.AdvanceAsync(Seconds(Races + 5));

        Assert.Equal(Enumerable.Repeat(Lobby, Races), _calls.Select(call => call.Room));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_deadline_survives_the_server_that_has_set_it_or_runs_its_callback(bool isRunning)
    {
        var never = new TaskCompletionSource();
        var start = UseDeadlines((_, room) => Task.WhenAll(Note(room), isRunning && _calls.Count == 1 ? never.Task : Task.CompletedTask));
        var servers = await StartServersAsync(3);
        await Time.RunAsync(RoomsOf(servers[1]).CreateAsync(Lobby, new(Position: 20)));
        await Time.UntilAsync(() => isRunning ? !_calls.IsEmpty : Time.GetUtcNow() - start > Seconds(19.5));

        // The killed server is still running in this process, so its own calls do not count.
        await KillAsync(servers[1]);
        int SurvivorsCalls() => _calls.Count(call => call.Server != servers[1].Tracker);

        Assert.InRange(await Time.UntilAsync(() => SurvivorsCalls() > 0), TimeSpan.Zero, Seconds(10));
        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal(1, SurvivorsCalls());
        never.SetResult();
    }

    [Fact]
    public async Task A_callback_that_throws_is_tried_five_times_and_one_that_hangs_delays_no_other_room()
    {
        var never = new TaskCompletionSource();
        UseDeadlines((_, room) => Task.WhenAll(Note(room), room.Name == Lobby ? Task.FromException(new IOException()) : never.Task));
        var rooms = RoomsOf((await StartServersAsync(2))[0]);

        await Time.RunAsync(rooms.CreateAsync("attic", new(Position: 1)));
        await Time.RunAsync(rooms.CreateAsync(Lobby, new(Position: 1)));
        await Time.AdvanceAsync(Seconds(25));

        Assert.Equal((1, 5), (_calls.Count(call => call.Room == "attic"), _calls.Count(call => call.Room == Lobby)));
        never.SetResult();
    }

    /// <summary>A table's position is its deadline, in seconds after the returned time.</summary>
    private DateTimeOffset UseDeadlines(Func<HubRooms<Guest, Table>, RoomEvent<Guest, Table>, Task> onDue)
    {
        var start = Time.GetUtcNow();
        Configure = options =>
        {
            options.DueAt = table => table.Position == 0 ? null : start.AddSeconds(table.Position);
            options.OnDue = onDue;
        };
        return start;
    }

    private Task Note(RoomEvent<Guest, Table> room)
    {
        _calls.Enqueue((room.Name, room.Services.GetRequiredService<Tracker>()));
        return Task.CompletedTask;
    }
}
