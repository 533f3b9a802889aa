using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Api;

[Collection(SingleNodeCollection.Name)]
public sealed class SubscribeKeysTests(SingleNode node)
{
    // The presence.subscriber-queue setting of SingleNode.
    private const int QueueDiffs = 4;

    private readonly Tracker _tracker = node.Tracker;
    private readonly Owner _owner = Owner.Connection("c1");

    // The keys must be unique, because a key subscription covers the topics of other tests too.
    private readonly string _alice = $"alice of {node.NewTopic()}";
    private readonly string _bob = $"bob of {node.NewTopic()}";

    [Fact]
    public async Task The_snapshot_has_the_keys_that_are_online_in_any_topic()
    {
        await _tracker.TrackAsync(node.NewTopic(), _alice, _owner);

        await using var friends = await _tracker.SubscribeKeysAsync([_alice, _bob, _alice]);

        Assert.Equal([_alice], friends.Snapshot);
        Assert.Equal([_alice, _bob], friends.Keys);
    }

    [Fact]
    public async Task A_key_comes_online_with_its_first_presence_and_goes_offline_with_its_last()
    {
        await using var friends = await _tracker.SubscribeKeysAsync([_alice, _bob]);
        var topics = Enumerable.Range(0, 20).Select(_ => node.NewTopic()).ToList();
        foreach (var topic in topics)
        {
            await _tracker.TrackAsync(topic, _alice, _owner);
            await _tracker.TrackAsync(topic, _alice, Owner.Connection("c2"));
            await _tracker.UpdateAsync(topic, _alice, _owner, new { status = "away" });
            await _tracker.TrackAsync(topic, "unwatched", _owner);
        }

        foreach (var topic in topics)
        {
            await _tracker.UntrackAsync(topic, _alice, _owner);
            await _tracker.UntrackAsync(topic, _alice, Owner.Connection("c2"));
        }

        await _tracker.TrackAsync(topics[0], _bob, _owner);

        Assert.Equal([_alice], (await friends.NextAsync()).CameOnline);
        Assert.Equal([_alice], (await friends.NextAsync()).WentOffline);
        var last = await friends.NextAsync();
        Assert.Equal([_bob], last.CameOnline);
        Assert.Empty(last.WentOffline);
    }

    [Fact]
    public async Task Keys_tracked_in_one_batch_arrive_in_one_diff()
    {
        var topic = node.NewTopic();
        await using var friends = await _tracker.SubscribeKeysAsync([_alice, _bob]);

        await _tracker.TrackManyAsync(
            ((string[])[_alice, _bob, "unwatched"]).Select(key => new TrackRequest(topic, key, _owner, Meta.Empty)).ToList()
        );

        Assert.Equal([_alice, _bob], (await friends.NextAsync()).CameOnline);
    }

    [Fact]
    public async Task A_lagging_reader_catches_up_in_one_diff_and_then_resumes()
    {
        var topic = node.NewTopic();
        await using var friends = await _tracker.SubscribeKeysAsync([_alice, _bob]);
        for (var i = 0; i < QueueDiffs; i++)
        {
            await _tracker.TrackAsync(topic, _alice, _owner);
            await _tracker.UntrackAsync(topic, _alice, _owner);
        }

        await _tracker.TrackAsync(topic, _bob, _owner);
        await _tracker.TrackAsync(topic, _alice, _owner);
        await Expect.UntilAsync(() => friends.Queued > QueueDiffs, "the reader to fall behind");
        for (var i = 0; i < QueueDiffs; i++)
        {
            var diff = await friends.NextAsync();
            Assert.Equal([_alice], i % 2 == 0 ? diff.CameOnline : diff.WentOffline);
        }

        Assert.Equal([_alice, _bob], (await friends.NextAsync()).CameOnline);

        await _tracker.UntrackAsync(topic, _bob, _owner);
        Assert.Equal([_bob], (await friends.NextAsync()).WentOffline);
    }

    [Fact]
    public async Task Concurrent_changes_cause_no_missing_or_duplicate_events()
    {
        const int Seed = 20261125;
        var keys = Enumerable.Range(0, 10).Select(i => $"{_alice} {i}").ToList();
        var topics = Enumerable.Range(0, 20).Select(_ => node.NewTopic()).ToList();
        var writers = Task.WhenAll(
            Enumerable
                .Range(0, 3)
                .Select(writer =>
                    Task.Run(async () =>
                    {
                        var random = new Random(Seed + writer);
                        var owner = Owner.Connection($"writer {writer}");
                        for (var i = 0; i < 2_000; i++)
                        {
                            var (topic, key) = (topics[random.Next(topics.Count)], keys[random.Next(keys.Count)]);
                            _ =
                                random.Next(4) == 0
                                    ? await _tracker.TrackAsync(topic, key, owner)
                                    : await _tracker.UntrackAsync(topic, key, owner);
                        }
                    })
                )
        );

        // These subscriptions start while the writers are running.
        var readers = Enumerable
            .Range(0, 20)
            .Select(_ =>
                Task.Run(async () =>
                {
                    await using var friends = await _tracker.SubscribeKeysAsync([.. keys, _bob]);
                    var online = friends.Snapshot;
                    while (!online.Contains(_bob))
                    {
                        online = ApplyDiff(online, await friends.NextAsync());
                    }

                    return online;
                })
            )
            .ToList();

        await writers.InTime();
        await _tracker.TrackAsync(topics[0], _bob, _owner);
        var online = keys.Append(_bob).Where(_tracker.IsOnline).ToHashSet();
        foreach (var reader in readers)
        {
            Assert.True(online.SetEquals(await reader.InTime()));
        }
    }

    [Fact]
    public async Task A_disposed_subscription_ends()
    {
        var friends = await _tracker.SubscribeKeysAsync([_alice]);
        await using var others = await _tracker.SubscribeKeysAsync([_alice]);
        await friends.DisposeAsync();
        await friends.DisposeAsync();
        await _tracker.TrackAsync(node.NewTopic(), _alice, _owner);

        Assert.Empty(await friends.Diffs().ToListAsync().AsTask().InTime());
        Assert.Equal([_alice], (await others.NextAsync()).CameOnline);
    }

    [Fact]
    public async Task An_oversized_key_is_rejected()
    {
        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() => _tracker.SubscribeKeysAsync([_alice, new string('k', 257)]));

        Assert.Equal("presence.limits.key", rejected.Option);
    }

    private static ImmutableSortedSet<string> ApplyDiff(ImmutableSortedSet<string> online, KeyDiff diff)
    {
        Assert.All(diff.CameOnline, key => Assert.False(online.Contains(key), $"{key} came online twice"));
        Assert.All(diff.WentOffline, key => Assert.True(online.Contains(key), $"{key} went offline without being online"));
        return online.Union(diff.CameOnline).Except(diff.WentOffline);
    }
}
