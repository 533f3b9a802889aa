using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Several rooms and clients that show one topic, on two real servers.</summary>
public sealed class SharedTopicTests() : HubTest(count: 2)
{
    [Fact]
    public async Task Rooms_of_one_client_join_and_watch_a_topic_and_have_their_data_when_the_call_returns()
    {
        await App.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));
        var client = Connect(App);
        var (counter, member, watcher) = (new PresenceRoom(client, Room), new PresenceRoom(client, Room), new PresenceRoom(client, Room));

        await counter.WatchAsync().InTime();
        Assert.Equal(1, counter.Count);
        await member.JoinAsync("ann").InTime();
        Assert.Contains("bob", member.Keys.Keys);
        await watcher.WatchAsync().InTime();
        Assert.Contains("bob", watcher.Keys.Keys);
        await Expect.UntilAsync(() => counter.Count == 2, "the join to be counted");

        await member.LeaveAsync().InTime();
        Assert.Equal(["bob"], App.Tracker.List(Room).Keys);
        await App.Tracker.UntrackKeyAsync(Room, "bob");
        await Expect.UntilAsync(() => counter.Count == 0 && watcher.Count == 0, "both other rooms to stay up to date");
    }

    [Fact]
    public async Task Open_and_new_rooms_list_the_devices_of_a_user_in_the_same_order()
    {
        var open = new PresenceRoom(Connect(App), Room);
        var otherClient = Connect(Other);
        await open.WatchAsync().InTime();

        for (var n = 0; n < 6; n++)
        {
            await (n % 2 == 0 ? App : Other).Tracker.TrackOrUpdateAsync(Room, "ann", Owner.Connection($"device{n % 4}"), new { n });
            var fresh = new PresenceRoom(otherClient, Room);
            await fresh.WatchAsync().InTime();
            await Expect.UntilAsync(() => Numbers(open).Contains(n) && Numbers(fresh).Contains(n), "the update");

            Assert.Equal(Numbers(open), Numbers(fresh));
            await fresh.LeaveAsync().InTime();
        }

        static IEnumerable<int> Numbers(PresenceRoom room) =>
            room.Keys.Values.SelectMany(user => user.Metas).Select(meta => meta.Json.GetProperty("n").GetInt32());
    }

    private PresenceHubClient Connect(HubApp app)
    {
        var client = DisposeAfterTest(InMemoryServers.NewClient($"{app.Hub}"));
        client.Start();
        return client;
    }
}
