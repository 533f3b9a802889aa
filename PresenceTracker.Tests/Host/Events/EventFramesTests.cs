using System.Runtime.CompilerServices;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Http.Streams;
using PresenceTracker.SignalR.Phoenix;
using EventStream = PresenceTracker.Tests.Support.EventStream;

namespace PresenceTracker.Tests.Host.Events;

public sealed class EventFramesTests() : HubTest(usesSockets: true)
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_state_is_encoded_once_for_all_streams_that_begin_with_it(bool withNodes, bool withSince)
    {
        var extras = (withNodes ? MetaExtras.Node : MetaExtras.None) | (withSince ? MetaExtras.Since : MetaExtras.None);
        await App.Tracker.TrackAsync(Room, "alice", Owner.Lease(TimeSpan.FromHours(1)));
        var state = FeedMessage.State(App.Tracker.List(Room), new Dictionary<string, Meta>());

        var frame = EventFrames.Presence(state, extras).Single();

        Assert.True(frame.Span.Overlaps(EventFrames.Presence(state, extras).Single().Span));
        Assert.Equal(withNodes, Encoding.UTF8.GetString(frame.Span).Contains("phx_node", StringComparison.Ordinal));
        Assert.Equal(withSince, Encoding.UTF8.GetString(frame.Span).Contains("phx_since", StringComparison.Ordinal));
    }

    /// <summary>An encoded state references its view, so this covers the encoding too.</summary>
    [Fact]
    public async Task An_open_stream_does_not_retain_its_initial_state()
    {
        List<EventStream> streams = [];
        List<WeakReference> views = [];
        for (var version = 0; version < 5; version++)
        {
            await App.Tracker.TrackAsync(Room, $"user {version}", Owner.Lease(TimeSpan.FromHours(1)));
            streams.Add(DisposeAfterTest(await EventStream.OpenAsync(App.Url, Room)));
            views.Add(CurrentView());
        }

        // The feed may keep its latest diff, which references the view before it.
        foreach (var key in (string[])["next", "last"])
        {
            await App.Tracker.TrackAsync(Room, key, Owner.Lease(TimeSpan.FromHours(1)));
            await Task.WhenAll(streams.Select(stream => stream.JoinedAsync(key)));
        }

        await Expect.UntilAsync(AreCollected, "the states to be collected", () => $"{views.Count(view => view.IsAlive)} are alive");

        bool AreCollected()
        {
            GC.Collect();
            return views.All(view => !view.IsAlive);
        }
    }

    // Not inlined, so that the test's stack does not keep the view alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference CurrentView() => new(App.Tracker.List(Room));
}
