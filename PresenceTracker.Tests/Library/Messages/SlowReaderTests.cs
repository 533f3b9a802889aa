using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Actors;
using PresenceTracker.Messages;
using PresenceTracker.Tests.Protocol.Messages;

namespace PresenceTracker.Tests.Library.Messages;

/// <summary>
/// Unread messages slow down their senders, until the reader counts as stalled and its backlog is released. <c>ReleaseIfStalled</c> returns
/// the bytes that were read or released since the last call.
/// </summary>
public sealed class SlowReaderTests
{
    private static readonly NodeId Peer = new("peer:1", new Incarnation(1, 1));

    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task A_stalled_channel_drops_messages_until_its_backlog_is_read()
    {
        await using var channel = NewChannel();
        await using var messages = channel.Messages().GetAsyncEnumerator();
        for (var i = 0; i < 3; i++)
            Assert.True(TryQueue100Bytes(channel));
        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(300, channel.ReleaseIfStalled());

        Assert.True(await messages.MoveNextAsync());
        Assert.True(await messages.MoveNextAsync());
        Assert.False(TryQueue100Bytes(channel));

        // The reader takes the last message, which empties the queue.
        Assert.True(await messages.MoveNextAsync());
        Assert.True(TryQueue100Bytes(channel));
        Assert.True(TryQueue100Bytes(channel));
        Assert.Equal(1, channel.Dropped);
    }

    [Fact]
    public async Task A_channel_counts_as_stalled_only_after_two_seconds_without_a_read()
    {
        await using var channel = NewChannel();
        await using var messages = channel.Messages().GetAsyncEnumerator();
        _clock.Advance(TimeSpan.FromMinutes(1));
        for (var i = 0; i < 5; i++)
            Assert.True(TryQueue100Bytes(channel));
        Assert.Equal(0, channel.ReleaseIfStalled());

        Assert.True(await messages.MoveNextAsync());
        for (var i = 0; i < 3; i++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1.5));
            Assert.True(await messages.MoveNextAsync());
            Assert.Equal(100, channel.ReleaseIfStalled());
            Assert.True(TryQueue100Bytes(channel));
        }

        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(500, channel.ReleaseIfStalled());
        Assert.False(TryQueue100Bytes(channel));
    }

    [Fact]
    public void A_stalled_backlog_is_released_after_two_seconds_even_if_other_readers_progress()
    {
        var core = new DeliveryCore(new DeliveryOptions { BacklogBytesMax = 1_000 });
        var (now, sequence, effects) = (default(MonotonicTime), 0UL, new List<DeliveryEffect>());
        void Receive(int bytes) =>
            core.Handle(
                new DeliveryInput.MessageReceived(
                    Peer,
                    new DeliveryMessage.Frame(1, ++sequence, [new MessagePart(StartsAt: 0, RestBytes: 0, new byte[bytes])])
                ),
                now,
                effects
            );

        core.Handle(new DeliveryInput.PeerUp(Peer), now, effects);
        Receive(2_000);
        while (!effects.Contains(new DeliveryEffect.SkipStalledReaders()))
        {
            Assert.True(now - default(MonotonicTime) < TimeSpan.FromSeconds(2), "The backlog was not released.");
            now += TimeSpan.FromSeconds(0.25);
            Receive(10);
            core.Handle(new DeliveryInput.Handled(10), now, effects);
            core.Handle(new DeliveryInput.Tick(), now, effects);
        }

        Assert.Equal(TimeSpan.FromSeconds(2), now - default(MonotonicTime));
    }

    [Fact]
    public void A_slow_reader_applies_backpressure_and_loses_nothing()
    {
        var options = new DeliveryOptions { BacklogBytesMax = 100_000, QueueBytesMax = 100_000 };
        var world = new DeliveryWorld(count: 6, seed: 1, options) { ReadTime = TimeSpan.FromSeconds(0.1) };
        world.ConnectAll();
        for (var i = 0; i < 100; i++)
        {
            for (var sender = 1; sender < 6; sender++)
                world.Send(sender, bytes: 10_000, to: 0);
        }

        // Longer than it takes to declare the link to a silent peer broken.
        world.Run(TimeSpan.FromSeconds(6));
        Assert.NotEmpty(world.Waiting);

        world.Run();
        Assert.Empty(world.Waiting);
        Assert.Equal(0, world.Dropped);
        Assert.All(Enumerable.Range(1, 5), sender => Assert.Equal(100, world.Arrived[sender, 0]));
    }

    private static bool TryQueue100Bytes(NodeChannel channel) =>
        channel.Offer(new NodeMessage(Peer, NodeMessageKind.Content, new byte[100]));

    private NodeChannel NewChannel()
    {
        var runtime = new NodeRuntime(
            PresenceSettings.From(ConfigurationFactory.ParseString("presence.shards = 1")),
            new NodeId("self:1", new Incarnation(1, 1)),
            _clock
        );
        return new NodeChannel("slow", runtime, runtime.Messages);
    }
}
