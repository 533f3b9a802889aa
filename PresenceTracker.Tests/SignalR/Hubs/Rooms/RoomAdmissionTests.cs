using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomAdmissionTests : TablesTest
{
    public RoomAdmissionTests() => Configure = options => options.Admit = Admit;

    [Theory]
    [InlineData(1, "a,b,c,d", 2)]
    [InlineData(3, "a,b,c,d", 2)]
    [InlineData(1, "a,a", 1)]
    [InlineData(3, "a,a", 1)]
    public async Task Callers_that_race_for_seats_or_a_name_get_exactly_what_the_rule_allows(int serverCount, string names, int expected)
    {
        var servers = await StartServersAsync(serverCount);
        List<(GuestClient Client, string Name)> callers = [];
        foreach (var name in names.Split(','))
            callers.Add((await ConnectAsync(servers[callers.Count % serverCount], user: null), name));

        for (var race = 0; race < (LongTests.AreOn ? 200 : 5); race++)
        {
            var room = $"{race}";
            var errors = await ResultAsync(
                Task.WhenAll(callers.Select(caller => Record.ExceptionAsync(() => caller.Client.CallAsync("Enter", room, caller.Name))))
            );

            Assert.Equal(expected, errors.Count(error => error is null));
            Assert.All(errors.OfType<Exception>(), error => Assert.Matches("The table is full|That name is taken", error.Message));
            await Time.UntilAsync(() => servers.All(server => RoomsOf(server).List(room).Count == expected));
            await Time.RunAsync(Task.WhenAll(callers.Select(caller => caller.Client.CallAsync("Leave", room))));
            await Time.AdvanceAsync(Seconds(0.2));
        }
    }

    [Fact]
    public async Task A_rejected_caller_is_in_no_callback_and_a_returning_member_keeps_her_seat()
    {
        var servers = await StartServersAsync(2);
        var (ann, bob) = (await EnterAsync(servers[0], "Ann"), await EnterAsync(servers[1], "Bob"));
        var cat = await ConnectAsync(servers[0], "cat");

        Assert.Contains("The table is full.", await ResultAsync(cat.FailsAsync("Enter", Lobby, "Cat")), StringComparison.Ordinal);
        await Time.RunAsync(ann.DisposeAsync().AsTask());
        await EnterAsync(servers[1], "Ann");
        await EnterAsync(servers[0], "Eve", "View");
        await Time.AdvanceAsync(Seconds(5));
        await Time.RunAsync(bob.HasReceivedNothingAsync());

        await UpdateAsync(servers[1], table => table with { Seats = 3 });
        await Time.RunAsync(cat.CallAsync("Enter", Lobby, "Cat"));
        Assert.Equal("Ann,Bob,Cat", NamesIn(servers[0]));
    }

    [Fact]
    public async Task A_member_who_enters_again_can_take_only_a_free_name()
    {
        var servers = await StartServersAsync(2);
        var ann = await EnterAsync(servers[0], "Ann");
        await EnterAsync(servers[1], "Bob");
        var otherTab = await ConnectAsync(servers[1], "ann");

        foreach (var tab in new[] { ann, otherTab })
            Assert.EndsWith("That name is taken.", await ResultAsync(tab.FailsAsync("Enter", Lobby, "Bob")), StringComparison.Ordinal);
        await Time.RunAsync(ann.CallAsync("Enter", Lobby, "Annie"));
        Assert.Equal("Annie,Bob", NamesIn(servers[0]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_of_a_locked_room_keeps_her_seat_through_a_reload_but_cannot_take_a_name_in_use(bool isStamped)
    {
        Privacy.StampsConnection = isStamped;
        var servers = await StartServersAsync(2);
        var ann = await EnterAsync(servers[0], "Ann");
        await EnterAsync(servers[1], "Bob");
        await UpdateAsync(servers[0], table => table with { Seats = 0 });

        Assert.EndsWith("The table is full.", await ResultAsync(ann.FailsAsync("Enter", Lobby, "Bob")), StringComparison.Ordinal);
        var reloaded = await ConnectAsync(servers[1], "ann");
        await Time.RunAsync(ann.DisposeAsync().AsTask());
        await Time.RunAsync(reloaded.CallAsync("Enter", Lobby, "Bob"));
        await Time.AdvanceAsync(Seconds(5));

        Assert.All(servers, server => Assert.Equal("Ann,Bob", NamesIn(server)));
    }

    [Fact]
    public async Task A_new_name_is_taken_on_another_server_before_that_server_lists_it()
    {
        var servers = await StartServersAsync(2, "\npresence.flush-window = 400 ms");
        var (ann, bob) = (await EnterAsync(servers[0], "Ann"), await ConnectAsync(servers[1], "bob"));
        await Time.AdvanceAsync(Seconds(1));

        // The first change opens the flush window, in which the second one waits.
        await Time.RunAsync(ann.CallAsync("Enter", Lobby, "Anna"));
        await Time.RunAsync(ann.CallAsync("Enter", Lobby, "Annie"));

        Assert.EndsWith("That name is taken.", await ResultAsync(bob.FailsAsync("Enter", Lobby, "Annie")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_name_that_a_member_has_given_up_is_free_and_does_not_return_with_an_older_tab()
    {
        var servers = await StartServersAsync(2);
        await EnterAsync(servers[0], "Ann");
        var (newerTab, bob) = (await ConnectAsync(servers[1], "ann"), await ConnectAsync(servers[1], "bob"));
        await Time.RunAsync(newerTab.CallAsync("Enter", Lobby, "Annie"));

        await Time.RunAsync(bob.CallAsync("Enter", Lobby, "Ann"));
        await Time.RunAsync(newerTab.CallAsync("Leave", Lobby));
        await Time.AdvanceAsync(Seconds(0.2));

        Assert.All(servers, server => Assert.Equal("Annie,Ann", NamesIn(server)));
    }

    [Fact]
    public async Task An_invisible_user_takes_no_seat_and_needs_one_to_turn_visible()
    {
        var servers = await StartServersAsync(2);
        Privacy.Invisible = "eve";
        var eve = await EnterAsync(servers[0], "Eve");
        await EnterAsync(servers[1], "Ann");
        await EnterAsync(servers[1], "Bob");

        Privacy.Invisible = null;
        await Time.RunAsync(servers[0].Tracker.ReauthorizeAsync("eve"));
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal("Ann,Bob", NamesIn(servers[0]));
        Assert.Equal("removed from lobby: The table is full.", await LastEventAsync(eve));
    }

    [Fact]
    public async Task An_invisible_user_turns_visible_if_a_seat_is_free()
    {
        var servers = await StartServersAsync(2);
        Privacy.Invisible = "eve";
        await EnterAsync(servers[0], "Eve");
        await EnterAsync(servers[1], "Ann");

        Privacy.Invisible = null;
        await Time.RunAsync(servers[0].Tracker.ReauthorizeAsync("eve"));
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal("Ann,Eve", NamesIn(servers[1]));
    }

    [Fact]
    public async Task A_silent_server_delays_one_entry_by_a_second_at_most()
    {
        var servers = await StartServersAsync(3);
        var ann = await ConnectAsync(servers[0], "ann");
        InMemoryTransport.Of(servers[0].Tracker).Partition(InMemoryTransport.Of(servers[2].Tracker));

        var first = ann.CallAsync("Enter", Lobby, "Ann");
        Assert.InRange(await Time.UntilAsync(() => NamesIn(servers[0]) == "Ann"), Seconds(0.8), Seconds(1));
        await Time.RunAsync(first);

        var second = ann.CallAsync("Enter", "attic", "Ann");
        Assert.InRange(await Time.UntilAsync(() => NamesIn(servers[0], "attic") == "Ann"), TimeSpan.Zero, Seconds(0.1));
        await Time.RunAsync(second);
    }

    private static PresenceAccess Admit(HubRoom<Guest, Table> room, Guest guest) =>
        room.Members.Count >= room.State.Seats ? PresenceAccess.Refused("The table is full.")
        : room.Members.Any(member => member.Meta == guest) ? PresenceAccess.Refused("That name is taken.")
        : PresenceAccess.Allowed;
}
