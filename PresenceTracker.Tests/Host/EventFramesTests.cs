using System.Runtime.CompilerServices;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Phoenix;
using EventStream = PresenceTracker.Tests.Host.Processes.EventStream;

namespace PresenceTracker.Tests.Host;

public sealed class EventFramesTests : HubTest
{
    private EventFrames Frames => App.Services.GetRequiredService<EventFrames>();

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_state_is_encoded_once_for_all_streams_that_begin_with_it(bool withNodes, bool withSince)
    {
        var extras = (withNodes ? MetaExtras.Node : MetaExtras.None) | (withSince ? MetaExtras.Since : MetaExtras.None);
        await App.Tracker.TrackAsync(Room, "alice", Owner.Lease(TimeSpan.FromHours(1)));
        await using var first = await App.Tracker.SubscribeAsync(Room);
        await using var second = await App.Tracker.SubscribeAsync(Room);

        var frame = Frames.StateAsync(first.Snapshot, extras);

        Assert.Same(await frame, await Frames.StateAsync(second.Snapshot, extras));
        Assert.Equal(withNodes, Encoding.UTF8.GetString(await frame).Contains("phx_node", StringComparison.Ordinal));
        Assert.Equal(withSince, Encoding.UTF8.GetString(await frame).Contains("phx_since", StringComparison.Ordinal));
        GC.KeepAlive(frame);
    }

    [Fact]
    public async Task An_open_stream_does_not_retain_its_initial_state()
    {
        const int Versions = 5;
        var streams = new List<EventStream>();
        var initialStates = new List<(WeakReference View, WeakReference Frame)>();
        for (var version = 0; version < Versions; version++)
        {
            await App.Tracker.TrackAsync(Room, $"user {version}", Owner.Lease(TimeSpan.FromHours(1)));
            streams.Add(await EventStream.OpenAsync(App.Url, Room));
            initialStates.Add(StateOf(Frames, App.Tracker.List(Room)));
        }

        // One more change moves every stream past its initial state.
        await App.Tracker.TrackAsync(Room, "last", Owner.Lease(TimeSpan.FromHours(1)));
        await Task.WhenAll(streams.Select(stream => stream.JoinedAsync("last")));

        await Expect.UntilAsync(
            () => IsCollected(initialStates),
            "the states are collected",
            () =>
                $"kept are {initialStates.Count(state => state.View.IsAlive)} views and {initialStates.Count(state => state.Frame.IsAlive)} frames "
                + $"of {Versions}"
        );
        await Task.WhenAll(streams.Select(stream => stream.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task The_encoding_of_a_state_can_be_collected_while_the_state_is_still_current()
    {
        await App.Tracker.TrackAsync(Room, "alice", Owner.Lease(TimeSpan.FromHours(1)));

        var state = StateOf(Frames, App.Tracker.List(Room));

        await Expect.UntilAsync(() => IsCollected([(new WeakReference(null), state.Frame)]), "the bytes are collected");
        Assert.True(state.View.IsAlive, "the node lists another state meanwhile");
    }

    // Not inlined, so that no local of the test keeps the objects alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (WeakReference View, WeakReference Frame) StateOf(EventFrames frames, TopicView view)
    {
        var frame = frames.StateAsync(view, MetaExtras.None);
        Assert.True(frame.IsCompletedSuccessfully);
        return (new WeakReference(view), new WeakReference(frame.Result));
    }

    private static bool IsCollected(List<(WeakReference View, WeakReference Frame)> states)
    {
        GC.Collect();
        return states.All(state => !state.View.IsAlive && !state.Frame.IsAlive);
    }
}
