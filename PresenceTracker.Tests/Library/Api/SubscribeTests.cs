using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Api;

[Collection(SingleNodeCollection.Name)]
public sealed class SubscribeTests(SingleNode node)
{
    // The presence.subscriber-queue setting of SingleNode.
    private const int QueueDiffs = 4;

    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();
    private readonly Owner _owner = Owner.Connection("c1");

    [Fact]
    public async Task A_snapshot_comes_first_and_then_every_later_diff()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner);
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        await _tracker.TrackAsync(_topic, "bob", _owner);
        await _tracker.TrackAsync(node.NewTopic(), "carol", _owner);
        await _tracker.UntrackAsync(_topic, "alice", _owner);

        Assert.Equal(["alice"], subscription.Snapshot.Keys);
        var first = await subscription.NextAsync();
        Assert.Equal(["bob"], first.KeysJoined);
        Assert.Same(subscription.Snapshot, first.Before);
        var second = await subscription.NextAsync();
        Assert.Equal(["alice"], second.KeysLeft);
        Assert.Same(first.After, second.Before);
        Assert.Same(_tracker.List(_topic), second.After);
    }

    [Fact]
    public async Task Each_subscriber_gets_every_diff()
    {
        await using var first = await _tracker.SubscribeAsync(_topic);
        await using var second = await _tracker.SubscribeAsync(_topic);

        await _tracker.TrackAsync(_topic, "alice", _owner);

        Assert.Same(await first.NextAsync(), await second.NextAsync());
    }

    [Fact]
    public async Task A_lagging_subscriber_catches_up_in_one_diff_and_then_resumes()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner);
        await _tracker.TrackAsync(_topic, "bob", _owner, new { n = 0 });
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        for (var i = 0; i < 3 * QueueDiffs; i++)
        {
            await _tracker.TrackAsync(_topic, $"user {i}", _owner);
        }

        await _tracker.UntrackAsync(_topic, "alice", _owner);
        await _tracker.UpdateAsync(_topic, "bob", _owner, new { n = 1 });
        await Expect.UntilAsync(() => subscription.Queued > QueueDiffs, "the subscriber to fall behind");

        for (var i = 0; i < QueueDiffs; i++)
        {
            Assert.Equal([$"user {i}"], (await subscription.NextAsync()).KeysJoined);
        }

        var catchUp = await subscription.NextAsync();
        Assert.Equal(
            Enumerable.Range(QueueDiffs, 2 * QueueDiffs).Select(i => $"user {i}").Order(StringComparer.Ordinal),
            catchUp.KeysJoined
        );
        Assert.Equal(["alice"], catchUp.KeysLeft);
        Assert.Equal(LeaveReason.Unobserved, Assert.Single(catchUp.Leaves).Reason);
        Assert.Equal("bob", Assert.Single(catchUp.Updates).Presence.Key);
        Assert.Same(_tracker.List(_topic), catchUp.After);

        await _tracker.TrackAsync(_topic, "dave", _owner);
        var next = await subscription.NextAsync();
        Assert.Equal(["dave"], next.KeysJoined);
        Assert.Same(catchUp.After, next.Before);
    }

    [Fact]
    public async Task A_subscriber_can_fall_behind_again_and_again()
    {
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        var checker = new TopicDiffChecker(subscription.Snapshot);
        for (var round = 0; round < 20; round++)
        {
            for (var i = 0; i < 2 * QueueDiffs; i++)
            {
                await _tracker.TrackOrUpdateAsync(_topic, $"user {i % 5}", _owner, new { round, i });
            }

            await _tracker.TrackAsync(_topic, $"end of {round}", _owner);
            await ApplyDiffsUntilAsync(subscription, checker, $"end of {round}");
        }

        Assert.Null(checker.DifferenceFrom(_tracker.List(_topic)));
    }

    [Fact]
    public async Task Applying_all_diffs_yields_the_list_under_concurrent_writes()
    {
        const int Seed = 20260301;
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        var writers = Task.WhenAll(
            Enumerable
                .Range(0, 3)
                .Select(writer =>
                    Task.Run(async () =>
                    {
                        var random = new Random(Seed + writer);
                        var owner = Owner.Connection($"writer {writer}");
                        for (var i = 0; i < 1_000; i++)
                        {
                            var key = $"user {random.Next(20)}";
                            _ =
                                random.Next(3) == 0
                                    ? await _tracker.UntrackAsync(_topic, key, owner)
                                    : await _tracker.TrackOrUpdateAsync(_topic, key, owner, new { i });
                        }
                    })
                )
        );

        var checker = new TopicDiffChecker(subscription.Snapshot);
        var reader = Task.Run(() => ApplyDiffsUntilAsync(subscription, checker, "the end"));

        await writers.InTime();
        await _tracker.TrackAsync(_topic, "the end", _owner);
        await reader.InTime();
        Assert.Null(checker.DifferenceFrom(_tracker.List(_topic)));
    }

    [Fact]
    public async Task A_disposed_subscription_ends()
    {
        var subscription = await _tracker.SubscribeAsync(_topic);
        var reading = subscription.Diffs().ToListAsync().AsTask();

        await subscription.DisposeAsync();
        await subscription.DisposeAsync();
        await _tracker.TrackAsync(_topic, "alice", _owner);

        Assert.Empty(await reading.InTime());
    }

    [Fact]
    public async Task A_cancelled_reader_can_resume_later()
    {
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        using var cancellation = new CancellationTokenSource();
        var reading = subscription.Diffs(cancellation.Token).GetAsyncEnumerator(CancellationToken.None);
        var waiting = reading.MoveNextAsync().AsTask();

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.InTime());
        await _tracker.TrackAsync(_topic, "alice", _owner);
        Assert.Equal(["alice"], (await subscription.NextAsync()).KeysJoined);
    }

    /// <summary>Applies diffs until the key is present, and checks the resulting state after each one.</summary>
    private static async Task ApplyDiffsUntilAsync(Subscription subscription, TopicDiffChecker checker, string key)
    {
        TopicDiff diff;
        do
        {
            diff = await subscription.NextAsync();
            checker.Apply(diff);
            Assert.Empty(checker.Errors);
        } while (!diff.After.Contains(key));
    }
}
