using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>A member outlasts its tabs and connections.</summary>
public sealed class RoomTabTests : TablesTest
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_member_who_leaves_after_a_reload_is_gone_although_the_old_page_is_in_its_leave_grace(int server)
    {
        var servers = await StartServersAsync(2);
        var oldPage = await EnterAsync(servers[0], "Ann");
        var newPage = await EnterAsync(servers[server], "Ann");
        await Time.RunAsync(oldPage.DisposeAsync().AsTask());

        await Time.RunAsync(newPage.CallAsync("Leave", Lobby));
        await Time.AdvanceAsync(Seconds(0.2));

        Assert.All(servers, each => Assert.Equal("", NamesIn(each)));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task The_last_update_of_a_tab_stays_when_that_tab_closes_or_leaves(int server, bool leaves)
    {
        var servers = await StartServersAsync(2);
        var firstTab = await EnterAsync(servers[0], "Ann");
        await Time.RunAsync(firstTab.CallAsync("Rename", Lobby, "2"));
        var (secondTab, bob) = (await EnterAsync(servers[server], "Ann"), await EnterAsync(servers[1], "Bob"));

        // The second update is still deferred when the tab ends.
        await Time.RunAsync(secondTab.CallAsync("Rename", Lobby, "8"));
        await Time.RunAsync(secondTab.CallAsync("Rename", Lobby, "13"));
        await Time.RunAsync(leaves ? secondTab.CallAsync("Leave", Lobby) : secondTab.DisposeAsync().AsTask());
        await Time.AdvanceAsync(Seconds(5));
        await Time.RunAsync(servers[0].Tracker.ReauthorizeAsync("ann"));

        Assert.All(servers, each => Assert.Equal("13,Bob", NamesIn(each)));
        Assert.Equal("13", (await ResultAsync(firstTab.FindAsync()))?.Meta.Name);
        Assert.Equal("lobby ~13 = 13,Bob", await LastEventAsync(bob));
        Assert.Equal(2, servers[0].Tracker.List("room:lobby").MetaCount);
    }

    [Fact]
    public async Task A_guest_with_a_named_ID_keeps_a_seat_in_a_locked_room_for_the_leave_grace_of_the_rooms()
    {
        Configure = options =>
        {
            options.LeaveGrace = TimeSpan.FromMinutes(1);
            options.Admit = (room, _) => room.State.IsPaused ? PresenceAccess.Refused("The game has started.") : PresenceAccess.Allowed;
        };
        var servers = await StartServersAsync(2);
        var (page, reloaded) = (await ConnectAsync(servers[0], user: null), await ConnectAsync(servers[1], user: null));
        await Time.RunAsync(page.CallAsync("EnterAs", Lobby, "Ann", "a1"));
        var bob = await EnterAsync(servers[1], "Bob");
        await UpdateAsync(servers[0], table => table with { IsPaused = true });

        await Time.RunAsync(page.DisposeAsync().AsTask());
        await Time.AdvanceAsync(Seconds(20));
        Assert.EndsWith("has started.", await ResultAsync(reloaded.FailsAsync("EnterAs", Lobby, "Ann", "a2")), StringComparison.Ordinal);
        await Time.RunAsync(reloaded.CallAsync("EnterAs", Lobby, "Ann", "a1"));

        Assert.Equal(["a1", "bob"], RoomsOf(servers[1]).List(Lobby).Select(member => member.Id));
        Assert.Equal($"{new Table(IsPaused: true)}", await LastEventAsync(bob));
        Assert.True(await ResultAsync(RoomsOf(servers[0]).RemoveAsync(Lobby, "a1")));
        await Time.UntilAsync(() => servers.All(server => NamesIn(server) == "Bob"));
    }

    [Fact]
    public async Task A_named_ID_makes_no_guest_a_user_and_no_user_a_guest()
    {
        var server = (await StartServersAsync(1))[0];
        var (ann, guest) = (await ConnectAsync(server, "ann"), await ConnectAsync(server, user: null));

        await Time.RunAsync(ann.CallAsync("EnterAs", Lobby, "Ann", "a1"));
        Assert.Contains("another member", await ResultAsync(guest.FailsAsync("EnterAs", Lobby, "Eve", "ann")), StringComparison.Ordinal);
        Assert.Contains("is empty", await ResultAsync(guest.FailsAsync("EnterAs", Lobby, "Eve", " ")), StringComparison.Ordinal);
        await Time.RunAsync(guest.CallAsync("EnterAs", "attic", "Eve", "bob"));

        Assert.Equal("ann", RoomsOf(server).List(Lobby).Single().Id);
        Assert.False(server.Tracker.IsOnline("bob"));
    }

    [Fact]
    public async Task A_caller_whose_user_ID_is_empty_is_a_guest()
    {
        AddServices = services => services.AddSingleton<IUserIdProvider, EmptyUserIds>();
        var guest = await ConnectAsync((await StartServersAsync(1))[0], user: null);

        await Time.RunAsync(guest.CallAsync("Enter", Lobby, "Ann"));

        var member = await ResultAsync(guest.FindAsync());
        Assert.Equal("Ann", member?.Meta.Name);
        Assert.NotEmpty(member!.Id);
    }

    private sealed class EmptyUserIds : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => "";
    }
}
