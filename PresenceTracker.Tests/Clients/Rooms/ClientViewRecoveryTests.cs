using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Clients.Model;
using static PresenceTracker.SignalR.Client.PresenceSubscriptionStatus;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>The calls and the error handling of the .NET client's views, on virtual time.</summary>
public sealed class ClientViewRecoveryTests
{
    private static readonly string[] Users = ["ann", "bob", "cat", "dan"];

    [Fact]
    public void Scrolling_sends_at_most_ten_queries_per_second_and_the_offset_always_matches_the_users()
    {
        var (server, client) = Connect(new());
        using var page = client.WatchPage("lobby", offset: 0, limit: 1);
        server.Time.Advance(seconds: 1);
        server.Calls.Clear();

        for (var scrollEvent = 0; scrollEvent < 300; scrollEvent++)
        {
            page.SetRange(scrollEvent % 3, limit: 1);
            server.Time.Advance(seconds: 0.01);
            Assert.Equal(Users[page.Offset], Assert.Single(page.Users).Key);
        }

        server.Time.Advance(seconds: 1);
        Assert.Equal((2, Active), (page.Offset, page.Status));
        Assert.InRange(server.Calls.Count, 10, 31);
    }

    [Fact]
    public void A_view_for_each_of_900_rows_needs_three_server_views_which_close_with_the_last_row()
    {
        var (server, client) = Connect(new());
        var keys = Enumerable.Range(0, 900).Select(row => $"{row:D36}").ToList();
        server.SetPresence("lobby", "device", keys[^1]);

        var rows = keys.ConvertAll(key => client.WatchKeys("lobby", [key]));
        server.Time.Advance(seconds: 1);

        Assert.Equal([keys[^1]], rows.SelectMany(row => row.Users.Keys));
        Assert.All(rows, row => Assert.Equal(Active, row.Status));
        Assert.Equal(3, server.Connections[0].Views.Count);
        rows.ForEach(row => row.Dispose());
        server.Time.Advance(seconds: 1);
        Assert.Empty(server.Connections[0].Views);
    }

    [Fact]
    public async Task A_rejected_query_leaves_the_previous_keys_live_and_does_not_affect_other_views()
    {
        var (server, client) = Connect(new());
        using var changed = client.WatchKeys("lobby", ["ann", "eve"]);
        using var other = client.WatchKeys("lobby", ["bob"]);
        server.Time.Advance(seconds: 1);

        server.Errors.Enqueue(PresenceErrorCodes.TooLarge);
        changed.SetKeys(["ann", "cat", "eve"]);
        var waiting = changed.WaitUntilActiveAsync();
        server.Time.Advance(seconds: 1);
        server.SetPresence("lobby", "device", "eve");
        server.Time.Advance(seconds: 1);

        Assert.Same(changed.Error, await Assert.ThrowsAsync<HubException>(() => waiting));
        Assert.Equal((Failed, Active), (changed.Status, other.Status));
        Assert.Equal(["ann", "eve"], changed.Users.Keys);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_view_is_empty_while_access_is_denied_and_then_recovers(bool isDeniedDuringReconnect)
    {
        var (server, client) = Connect(new());
        using var page = client.WatchPage("lobby", offset: 0, limit: 2);
        server.Time.Advance(seconds: 1);

        server.Denied = ["lobby"];
        if (isDeniedDuringReconnect)
            server.DropConnection();
        Assert.Equal(2, page.Users.Length);
        await server.ReauthorizeAsync();
        server.Time.Advance(seconds: 5);
        Assert.Equal((Retrying, 0, 0), (page.Status, page.Users.Length, page.Total));

        server.Denied = [];
        server.Time.Advance(seconds: 11);
        Assert.Equal((Active, 2, 4), (page.Status, page.Users.Length, page.Total));
    }

    [Fact]
    public void A_view_fails_on_a_basic_hub_and_works_after_a_reconnect_to_one_with_views()
    {
        var (server, client) = Connect(new() { IsBasicHub = true });
        using var counts = client.WatchCounts(["lobby"]);
        server.Time.Advance(seconds: 60);
        Assert.Equal((Failed, false), (counts.Status, counts.IsLoading));
        Assert.Contains("does not support views", counts.Error?.Message, StringComparison.Ordinal);

        server.IsBasicHub = false;
        server.DropConnection();
        server.Time.Advance(seconds: 2);

        Assert.Equal(new RoomCount(Keys: 4, Metas: 4), counts.Counts["lobby"]);
    }

    [Fact]
    public void A_handler_that_is_added_after_the_first_data_is_called_on_the_synchronization_context()
    {
        var (server, client) = Connect(new());
        using var friends = client.WatchKeys("lobby", ["ann"]);
        Assert.True(friends.IsLoading);
        server.Time.Advance(seconds: 1);
        List<int> threads = [];

        friends.Changed += () => threads.Add(Environment.CurrentManagedThreadId);
        Assert.Empty(threads);
        server.Time.Advance(seconds: 0);

        Assert.Equal([Environment.CurrentManagedThreadId], threads);
    }

    [Fact]
    public void Invalid_arguments_throw_and_send_nothing()
    {
        var (server, client) = Connect(new());

        Assert.Throws<ArgumentOutOfRangeException>("offset", () => client.WatchPage("lobby", offset: -1, limit: 1));
        Assert.Throws<ArgumentOutOfRangeException>("limit", () => client.WatchPage("lobby", offset: 0, limit: 501));
        Assert.Throws<ArgumentException>("key", () => client.WatchKeys("lobby", ["ann", ""]));
        Assert.Throws<ArgumentException>("topic", () => client.WatchCounts([new string('x', 513)]));
        Assert.Empty(server.Calls);
    }

    [Fact]
    public async Task Disposing_the_client_ends_its_views_and_cancels_their_waits()
    {
        var (_, client) = Connect(new());
        using var page = client.WatchPage("lobby", offset: 0, limit: 2);
        var waiting = page.WaitUntilActiveAsync();

        await client.DisposeAsync();

        Assert.Equal((Ended, true), (page.Status, waiting.IsCanceled));
        Assert.Throws<ObjectDisposedException>(() => client.WatchCounts(["lobby"]));
    }

    private static (SimulatedServer Server, PresenceHubClient Client) Connect(SimulatedServer server)
    {
        foreach (var user in Users)
            server.SetPresence("lobby", owner: user, user);
        var client = server.CreateClient();
        client.Start();
        server.Time.Advance(seconds: 1);
        server.Calls.Clear();
        return (server, client);
    }
}
