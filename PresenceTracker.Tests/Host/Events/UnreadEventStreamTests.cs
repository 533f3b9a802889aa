using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Host.Events;

public sealed class UnreadEventStreamTests
{
    private const string Room = "room:1";
    private const int QueueDiffsMax = 8;
    private const int ChangesMax = 20_000;
    private const int FullSamplesRequired = 30;
    private static readonly TimeSpan DroppedAfter = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_stream_that_is_not_read_for_30_s_is_dropped()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartAsync($"presence.subscriber-queue = {QueueDiffsMax}", add: services =>
            services.AddSingleton<TimeProvider>(time)
        );
        using var probe = new MeterProbe(app.Tracker.Self.Address);
        using var unread = await UnreadEventStream.OpenAsync(app.Url, Room);
        await FillAsync(app, probe);

        // The fake clock has not advanced so far, so the stall began at time zero.
        time.Advance(DroppedAfter - TimeSpan.FromSeconds(1));
        Assert.Equal(1, OpenSubscriptions());

        // On a busy machine a socket buffer may just have accepted more data, which restarts the timeout.
        await Expect.UntilAsync(AdvanceAndCheckDropped, "the stream is dropped", () => $"{OpenSubscriptions()} subscriptions");

        double OpenSubscriptions() => probe.Read("presence.subscriptions");

        bool AdvanceAndCheckDropped()
        {
            time.Advance(TimeSpan.FromSeconds(0.2));
            return OpenSubscriptions() == 0;
        }
    }

    /// <summary>Fills the buffers between the node and the reader, and then the queue.</summary>
    private static async Task FillAsync(HubApp app, MeterProbe probe)
    {
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_000);
        var changes = 0;
        async Task ChangeAsync(int count)
        {
            // Distinct keys make one large diff, so a few diffs fill the buffers even on a busy machine.
            changes += count;
            var meta = Metas.From(new { changes, filler });
            await app
                .Tracker.TrackOrUpdateManyAsync([
                    .. Enumerable.Range(0, count).Select(key => new TrackRequest(Room, $"{key}", owner, meta)),
                ])
                .InTime();
        }

        // Require many consecutive full samples, because a stream that is only slow would drain its queue.
        for (var fullSamples = 0; fullSamples < FullSamplesRequired; )
        {
            Assert.True(
                changes < ChangesMax,
                $"after {changes} changes the queue was seen full in {fullSamples} samples in a row, not {FullSamplesRequired}; it holds "
                    + $"{Queued()} of {QueueDiffsMax}"
            );
            await ChangeAsync(100);
            fullSamples = Queued() == QueueDiffsMax ? fullSamples + 1 : 0;
        }

        double Queued() => probe.Read("presence.feeds.queued.max");
    }
}
