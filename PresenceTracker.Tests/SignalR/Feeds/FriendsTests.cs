namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>Key subscriptions (friends lists) on the hub.</summary>
public sealed class FriendsTests : HubTest
{
    private readonly Owner _owner = Owner.Lease(TimeSpan.FromHours(1));

    [Fact]
    public async Task A_key_subscription_sends_the_online_keys_and_then_their_changes()
    {
        await App.Tracker.TrackAsync("room:1", "bob", _owner);
        await using var alice = await SignalRClient.ConnectAsync(App);
        Assert.Equal(
            """{"bob":true,"carol":false}""",
            (await alice.CallAsync("IsOnline", new[] { "bob", "carol" } as object)).GetRawText()
        );

        await alice.CallAsync("SubscribeKeys", new[] { "bob", "carol" } as object);
        await App.Tracker.TrackAsync("room:2", "bob", _owner);
        await App.Tracker.TrackAsync("room:2", "dave", _owner);
        await App.Tracker.TrackAsync("room:2", "carol", _owner);
        await App.Tracker.UntrackAsync("room:1", "bob", _owner);
        await App.Tracker.UntrackAsync("room:2", "bob", _owner);

        await NextIsAsync(alice, HubEvent.KeysState, """["bob"]""");
        await NextIsAsync(alice, HubEvent.KeysDiff, """{"online":["carol"],"offline":[]}""");
        await NextIsAsync(alice, HubEvent.KeysDiff, """{"online":[],"offline":["bob"]}""");
    }

    [Fact]
    public async Task A_new_key_list_replaces_the_previous_one_and_an_empty_list_unsubscribes()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        await alice.CallAsync("SubscribeKeys", new[] { "bob" } as object);
        await NextIsAsync(alice, HubEvent.KeysState, "[]");
        await alice.CallAsync("SubscribeKeys", new[] { "carol" } as object);
        await NextIsAsync(alice, HubEvent.KeysState, "[]");
        await App.Tracker.TrackManyAsync([new("room:1", "bob", _owner, Meta.Empty)]);
        await App.Tracker.TrackAsync("room:1", "carol", _owner);
        await NextIsAsync(alice, HubEvent.KeysDiff, """{"online":["carol"],"offline":[]}""");

        await alice.CallAsync("SubscribeKeys", Array.Empty<string>() as object);
        await App.Tracker.UntrackAsync("room:1", "carol", _owner);

        // This fails if a keys diff arrives before the room's state.
        await alice.JoinAndReadStateAsync("room:2", "alice");
    }

    [Fact]
    public async Task Too_many_keys_are_refused()
    {
        await using var alice = await SignalRClient.ConnectAsync(App);
        var keys = Enumerable.Range(0, 1_001).Select(n => $"{n}").ToArray();
        foreach (var method in new[] { "SubscribeKeys", "IsOnline" })
        {
            await alice.AssertRejectedAsync("Limit exceeded for keys of a connection: 1001. Allowed: at most 1000", method, keys as object);
        }
    }

    private static async Task NextIsAsync(SignalRClient client, string name, string json)
    {
        var message = await client.NextAsync();
        Assert.Equal((name, json), (message.Name, message.Data.GetRawText()));
    }
}
