namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Key subscriptions during a leave grace, and when a shard crashes.</summary>
public sealed class HeldKeyTests : VirtualTimeTest
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    private readonly Owner _oldConnection = Owner.Connection("before the reload");
    private readonly Owner _newConnection = Owner.Connection("after the reload");

    [Fact]
    public async Task A_key_that_reconnects_within_the_grace_never_goes_offline()
    {
        await using var friends = await Tracker.SubscribeKeysAsync(["alice", "bob"]);
        await Tracker.TrackAsync(Room, "alice", _oldConnection);
        Assert.Equal(["alice"], (await friends.NextAsync()).CameOnline);
        await using var room = await Tracker.SubscribeAsync(Room);

        Tracker.ConnectionLost("before the reload");
        await AdvanceAsync(Grace - TimeSpan.FromTicks(1));
        await Tracker.TrackAsync(Room, "alice", _newConnection);
        await AdvanceAsync(2 * Grace);
        await Tracker.TrackAsync(Room, "bob", _newConnection);

        // The key subscription's next event is about Bob. In the room, Alice's presence is replaced, but her key never leaves.
        Assert.Equal(["bob"], (await friends.NextAsync()).CameOnline);
        TopicDiff diff;
        do
        {
            diff = await room.NextAsync();
            Assert.DoesNotContain("alice", diff.KeysJoined.Concat(diff.KeysLeft));
        } while (!diff.After.Contains("bob"));
    }

    [Fact]
    public async Task A_key_goes_offline_once_when_its_grace_is_over()
    {
        await Tracker.TrackAsync(Room, "alice", _oldConnection);
        await Tracker.TrackAsync("room:2", "alice", _oldConnection);
        await using var friends = await Tracker.SubscribeKeysAsync(["alice", "bob"]);

        Tracker.ConnectionLost("before the reload");
        await AdvanceAsync(Grace - TimeSpan.FromTicks(1));
        await Tracker.TrackAsync(Room, "bob", _newConnection);
        Assert.Equal(["bob"], (await friends.NextAsync()).CameOnline);
        await AdvanceAsync(TimeSpan.FromTicks(1));

        Assert.Equal(["alice"], (await friends.NextAsync()).WentOffline);
    }

    [Fact]
    public async Task A_shard_crash_causes_no_key_events()
    {
        await Tracker.TrackAsync(Room, "alice", _oldConnection);
        await using var friends = await Tracker.SubscribeKeysAsync(["alice", "bob"]);

        (await ActorAsync("shard-0")).Tell(Crash.Delivery);
        await Tracker.TrackAsync(Room, "bob", _newConnection);

        Assert.Equal(["bob"], (await friends.NextAsync()).CameOnline);
    }

    [Fact]
    public async Task A_permanently_failed_shard_ends_key_subscriptions()
    {
        await using var friends = await Tracker.SubscribeKeysAsync(["alice"]);
        await CrashShardPermanentlyAsync();

        var ended = await Assert.ThrowsAsync<ShardUnavailableException>(() => friends.NextAsync().InTime());
        var rejected = await Assert.ThrowsAsync<ShardUnavailableException>(() => Tracker.SubscribeKeysAsync(["alice"]).InTime());
        Assert.Equal((true, true), (ended.IsForGood, rejected.IsForGood));
    }
}
