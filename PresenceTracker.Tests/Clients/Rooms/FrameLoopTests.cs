using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Reading changes and messages once per frame, without awaiting.</summary>
public sealed class FrameLoopTests : WebServerTest
{
    [Fact]
    public async Task Frames_get_each_change_once_while_events_wait_for_the_game_thread()
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync());
        var (gameThread, owner) = (new GameThread(), Owner.Connection("c1"));
        var connection = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build();
        var client = DisposeAfterTest(new PresenceHubClient(connection, new() { SynchronizationContext = gameThread }));
        var room = new PresenceRoom(client, Room);
        ImmutableSortedDictionary<string, ListedKey>? shown = null;
        List<string> applied = [];
        await app.Tracker.TrackAsync(Room, "ann", owner);
        client.Start();
        await room.WatchAsync().InTime();

        await Expect.UntilAsync(() => RunFrame() >= 1, "the join");
        await app.Tracker.UpdateAsync(Room, "ann", owner, new { level = 2 });
        await Expect.UntilAsync(() => RunFrame() >= 2, "the update");
        await app.Tracker.UntrackAsync(owner);
        await Expect.UntilAsync(() => RunFrame() >= 3, "the leave");
        RunFrame();

        Assert.Equal(["ann Joined", "ann Updated", "ann Left"], applied);

        int RunFrame()
        {
            var current = room.Keys;
            applied.AddRange(RoomChange.Between(shown, current).Select(change => $"{change.Who.Key} {change.Kind}"));
            shown = current;
            gameThread.RunPosted();
            return applied.Count;
        }
    }

    [Fact]
    public async Task TryRead_returns_the_queued_messages_until_the_subscription_is_disposed()
    {
        var tracker = DisposeAfterTest(PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" })).Tracker;
        var messages = await tracker.SubscribeMessagesAsync(Room);
        Assert.False(messages.TryRead(out _));

        await Task.WhenAll(tracker.PublishAsync(Room, "first", 1), tracker.PublishAsync(Room, "second", 2)).InTime();

        Assert.True(messages.TryRead(out var message));
        Assert.Equal("first", message.Name);
        await messages.DisposeAsync();
        Assert.False(messages.TryRead(out _));
    }

    private sealed class GameThread : SynchronizationContext
    {
        private readonly ConcurrentQueue<Action> _posted = new();

        public override void Post(SendOrPostCallback d, object? state) => _posted.Enqueue(() => d(state));

        public void RunPosted()
        {
            while (_posted.TryDequeue(out var action))
                action();
        }
    }
}
