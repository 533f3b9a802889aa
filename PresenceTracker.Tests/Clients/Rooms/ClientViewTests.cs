using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Views and joins without a list in the .NET client, against a real server.</summary>
public sealed class ClientViewTests : WebServerTest
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Views_that_exceed_one_message_show_typed_metas_over_both_protocols(bool usesMessagePack)
    {
        var app = await StartAsync();
        var client = Connect(app, usesMessagePack);
        var room = new PresenceRoom(client, Room);
        var unusedNames = Enumerable.Range(0, 1_200).Select(index => $"{index:D36}").ToList();
        await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));
        await room.TrackAsync("ann", Gamer.Casual).InTime();

        using var friends = client.WatchKeys(Room, [.. unusedNames, "ann"]);
        using var page = client.WatchPage(Room, offset: 1, limit: 5);
        using var counts = client.WatchCounts([.. unusedNames, Room]);
        await Task.WhenAll(friends.WaitUntilActiveAsync(), page.WaitUntilActiveAsync(), counts.WaitUntilActiveAsync()).InTime();

        Assert.Empty(room.Keys);
        Assert.Equal(Gamer.Casual, Assert.Single(friends.Users).Value.Metas[0].As<Gamer>());
        Assert.Equal(("bob", 1, 2), (Assert.Single(page.Users).Key, page.Offset, page.Total));
        Assert.Equal((1_201, new RoomCount(Keys: 2, Metas: 2)), (counts.Counts.Count, counts.Counts[Room]));

        await room.UpdateAsync(Gamer.Ranked).InTime();
        await Expect.UntilAsync(() => friends.Users["ann"].Metas[0].As<Gamer>() == Gamer.Ranked, "the update");
        await room.LeaveAsync().InTime();
        await Expect.UntilAsync(
            () => friends.Users.IsEmpty && page is { Users: [], Total: 1 } && counts.Counts[Room].Keys == 1,
            "the leave"
        );
    }

    [Fact]
    public async Task Adding_and_removing_the_list_of_a_joined_topic_shows_others_no_leave()
    {
        var app = await StartAsync();
        var client = Connect(app);
        var (member, watcher) = (new PresenceRoom(client, Room), new PresenceRoom(client, Room));
        await member.TrackAsync("ann").InTime();
        await using var others = await app.Tracker.SubscribeAsync(Room);

        await watcher.WatchAsync().InTime();
        Assert.Equal(["ann"], watcher.Keys.Keys);
        await watcher.LeaveAsync().InTime();
        await member.UpdateAsync(Gamer.Ranked).InTime();

        // The join of another user marks the end of the events.
        await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));
        List<PresenceEventKind> events = [];
        while (!events.Contains(PresenceEventKind.Joined))
            events.AddRange((await others.NextAsync()).Events.Select(next => next.Kind));
        Assert.DoesNotContain(PresenceEventKind.Left, events);
    }

    [Fact]
    public async Task A_search_keeps_its_place_and_100_rows_have_previews_within_the_default_limits()
    {
        var app = await StartAsync(options => (options.SortBy, options.GroupBy) = ("name", "role"));
        var client = Connect(app, usesMessagePack: true);
        await Task.WhenAll(TrackAsync("Ann", "agent"), TrackAsync("Amy", "agent"), TrackAsync("Al", "admin"), TrackAsync("Bo", "agent"));
        var rows = Enumerable.Range(1, 100).Select(row => client.WatchCounts([$"room:{row}"], preview: 2)).ToList();
        using var counts = client.WatchCounts([Room]);
        using var page = client.WatchPage(
            Room,
            new PresencePageQuery
            {
                Prefix = "a",
                Group = "agent",
                KeepPlace = true,
            }
        );
        page.SetRange(offset: 1, limit: 5);
        await Task.WhenAll(rows.Concat<HubView>([counts, page]).Select(view => view.WaitUntilActiveAsync())).InTime();
        Assert.Equal(["Al", "Amy"], rows[0].Counts[Room].Users.Select(user => user.Key));
        Assert.Empty(counts.Counts[Room].Users);

        await TrackAsync("Abe", "agent");

        await Expect.UntilAsync(() => page.Snapshot is { Offset: 2, Total: 3, Users: [{ Key: "Ann" }] }, "the page to follow its row");
        Assert.Equal((1, 3), (page.Groups["admin"], page.Groups["agent"]));

        Task TrackAsync(string name, string role) => app.Tracker.TrackAsync(Room, name, Owner.Connection(name), new { name, role });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_search_by_words_reports_further_matches_until_the_query_changes(bool usesMessagePack)
    {
        var app = await StartAsync(options => options.SortBy = "name");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(key => TrackAsync($"{key} Doe")));
        using var page = Connect(app, usesMessagePack).WatchPage(Room, new PresencePageQuery { Search = "doe" });
        await Expect.UntilAsync(() => page is { Total: 100, HasMore: false }, "the matches");

        await TrackAsync("Jane Doe");
        await Expect.UntilAsync(() => page is { Total: 100, HasMore: true }, "the further match");
        page.SetQuery(new() { Search = "doe j" });

        await Expect.UntilAsync(() => page.Snapshot is { Users: [{ Key: "Jane Doe" }], HasMore: false }, "the narrower search");
        Assert.Throws<ArgumentException>(() => page.SetQuery(new() { Search = new string('x', 257) }));

        Task TrackAsync(string name) => app.Tracker.TrackAsync(Room, name, Owner.Connection(name), new { name });
    }

    [Fact]
    public async Task The_room_and_the_view_of_an_invisible_user_become_active_without_listing_them()
    {
        var client = Connect(await StartAsync(authorizer: new InvisibleAuthorizer()));
        var room = new PresenceRoom(client, Room);

        await room.JoinAsync("ann").InTime();
        await room.UpdateAsync(Gamer.Ranked).InTime();
        using var self = client.WatchKeys(Room, ["ann"]);
        await self.WaitUntilActiveAsync().InTime();

        Assert.Equal((PresenceSubscriptionStatus.Active, 0, 0), (room.Status, room.Count, self.Users.Count));
    }

    [Fact]
    public async Task A_replaced_client_stops_and_its_view_resumes_when_it_logs_in_again()
    {
        var app = await StartAsync(options =>
            (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, ConnectionsPerKeyPolicy.CloseOldest)
        );
        var (first, second) = (Connect(app), Connect(app, usesMessagePack: true));
        var room = new PresenceRoom(first, Room);
        using var page = first.WatchPage(Room, offset: 0, limit: 5);
        await room.TrackAsync("ann").InTime();

        await new PresenceRoom(second, Room).TrackAsync("ann").InTime();
        await Expect.UntilAsync(() => first.Status == PresenceConnectionStatus.Stopped, "the first client to stop");
        Assert.Equal(PresenceErrorCodes.Replaced, page.Error?.GetErrorCode());

        first.Start();
        await Task.WhenAll(room.TrackAsync("ann"), page.WaitUntilActiveAsync()).InTime();
        await Expect.UntilAsync(() => second.Status == PresenceConnectionStatus.Stopped, "the second client to stop");
    }

    private async Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null, IPresenceAuthorizer? authorizer = null) =>
        DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services => services.AddSignalR().AddMessagePackProtocol(),
                configure: configure + (options => options.CountInterval = TimeSpan.FromMilliseconds(20)),
                authorizer: authorizer
            )
        );

    private PresenceHubClient Connect(HubApp app, bool usesMessagePack = false)
    {
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).WithAutomaticReconnect();
        if (usesMessagePack)
            builder.AddMessagePackProtocol();
        var client = DisposeAfterTest(new PresenceHubClient(builder.Build(), new() { JsonSerializerOptions = GameJson.Default.Options }));
        client.Start();
        return client;
    }

    private sealed class InvisibleAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
            new(true);
    }
}
