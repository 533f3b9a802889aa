using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A feed collects a topic's changes for a time window, and then writes them as one diff to the node's clients.</summary>
public sealed class TopicFeedTests : IAsyncLifetime
{
    private const string Room = "room:1";

    private PresenceNode _node = null!;
    private FakeConnections _connections = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _connections.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task A_large_room_is_written_in_parallel()
    {
        var (otherWrite, isParallel) = (new TaskCompletionSource(), new TaskCompletionSource<bool>());
        var writes = 0;
        await StartAsync(members: 100, new PresenceHubOptions(), TimeProvider.System, _ =>
        {
            if (Interlocked.Increment(ref writes) == 1)
                isParallel.SetResult(otherWrite.Task.Wait(Expect.WaitTimeout));
            else
                otherWrite.TrySetResult();
        });

        await TrackAsync("ann");

        Assert.True(await isParallel.Task.WaitAsync(2 * Expect.WaitTimeout));
    }

    [Fact]
    public async Task A_change_in_the_last_fifth_of_the_window_ends_it_early()
    {
        var (window, time, diffs) = (TimeSpan.FromSeconds(10), new TimerRecorder(), Channel.CreateUnbounded<string[]>());
        var options = new PresenceHubOptions { DiffWindowPerConnection = window, DiffWindowMax = window };
        await StartAsync(members: 1, options, time, diff => diffs.Writer.TryWrite(JoinedKeys(diff)));
        await TrackAsync("ann");
        Assert.Equal(["ann"], await diffs.Reader.ReadAsync().AsTask().InTime());

        await TrackAsync("bob");
        Assert.Equal(TimeSpan.FromSeconds(8), await time.NextTimerAsync());
        time.Advance(TimeSpan.FromSeconds(8));
        Assert.Equal(TimeSpan.FromSeconds(2), await time.NextTimerAsync());
        await TrackAsync("cy");

        Assert.Equal(["bob", "cy"], await diffs.Reader.ReadAsync().AsTask().InTime());
    }

    [Fact]
    public async Task An_idle_node_sends_each_change_of_a_small_room_at_once()
    {
        // The clock never advances, so no work waits, and a window would never end.
        var diffs = Channel.CreateUnbounded<string[]>();
        await StartAsync(members: 1, new PresenceHubOptions(), new FakeTimeProvider(), diff => diffs.Writer.TryWrite(JoinedKeys(diff)));

        for (var i = 0; i < 100; i++)
        {
            await TrackAsync($"user{i}");
            Assert.Equal([$"user{i}"], await diffs.Reader.ReadAsync().AsTask().InTime());
        }
    }

    private static string[] JoinedKeys(FeedMessage diff) =>
        [.. JsonNode.Parse(diff.Payload.Utf8)!["joins"]!.AsObject().Select(join => join.Key)];

    private Task<TrackResult> TrackAsync(string key) => _node.Tracker.TrackAsync(Room, key, Owner.Connection(key)).InTime();

    private async Task StartAsync(int members, PresenceHubOptions options, TimeProvider time, Action<FeedMessage> writeDiff)
    {
        _node = await PresenceNode
            .StartAsync(new PresenceTrackerOptions { InMemory = true, Hocon = "akka.loglevel = OFF" }.WithSystemClock(time))
            .InTime();
        _connections = new FakeConnections(_node.Tracker, feedOptions: options);
        var states = 0;
        var client = new FakePresenceClient(message =>
        {
            if (message.IsState)
                Interlocked.Increment(ref states);
            else
                writeDiff(message);
            return ValueTask.CompletedTask;
        });
        for (var i = 0; i < members; i++)
        {
            await _connections.Open(client).JoinAsync(new(Room, Key: null, Meta.Empty, FeedKind.Members));
        }

        await Expect.UntilAsync(() => Volatile.Read(ref states) == members, "every member has the state");
    }

    private sealed class TimerRecorder : FakeTimeProvider
    {
        private readonly Channel<TimeSpan> _dueTimes = Channel.CreateUnbounded<TimeSpan>();

        public Task<TimeSpan> NextTimerAsync() => _dueTimes.Reader.ReadAsync().AsTask().InTime();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime != Timeout.InfiniteTimeSpan)
                _dueTimes.Writer.TryWrite(dueTime);
            return timer;
        }
    }
}
