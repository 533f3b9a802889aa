using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Applications can test timeouts with a fake clock and without polling.</summary>
public sealed class WaitForIdleTests : WebServerTest
{
    // A missed message would only fail some of the attempts.
    private const int Attempts = 100;

    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private readonly FakeTimeProvider _time = new();
    private readonly Tracker _tracker;

    public WaitForIdleTests() =>
        _tracker = DisposeAfterTest(
            PresenceNode.StartInMemory(new PresenceTrackerOptions { TimeProvider = _time, Hocon = "akka.loglevel = OFF" })
        ).Tracker;

    [Fact]
    public async Task A_lost_connection_is_listed_for_exactly_the_leave_grace()
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await _tracker.TrackAsync($"room:{attempt}", "ann", Owner.Connection("c1"));
            _tracker.ConnectionLost("c1");
            var lostAt = _time.GetUtcNow();

            await AssertAnnLeavesAfterAsync(TimeSpan.FromSeconds(3));
            Assert.Equal(lostAt, _tracker.LastSeen("ann"));
        }
    }

    [Fact]
    public async Task Advancing_a_fake_clock_logs_no_warning()
    {
        using var log = new RecordingLoggerProvider(category: "");
        using var loggers = new LoggerFactory([log]);
        await using (var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { TimeProvider = _time, LoggerFactory = loggers }))
        {
            await node.Tracker.Ready.InTime();
            foreach (var seconds in (int[])[2, 8, 20, 3600])
            {
                await node.Tracker.WaitForIdleAsync().InTime();
                _time.Advance(TimeSpan.FromSeconds(seconds));
            }

            await node.Tracker.WaitForIdleAsync().InTime();
        }

        Assert.NotEmpty(log.Entries);
        Assert.Empty(log.Entries.Where(entry => entry.Level >= LogLevel.Warning).Select(entry => entry.Text));
    }

    [Fact]
    public async Task A_lease_expires_exactly_its_duration_after_the_last_renewal()
    {
        var duration = TimeSpan.FromSeconds(30);
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await _tracker.TrackAsync($"room:{attempt}", "ann", Owner.Lease(duration, "backend"));
            await AdvanceAsync(duration / 2);
            await _tracker.TrackAsync($"room:{attempt}", "ann", Owner.Lease(duration, "backend"));

            await AssertAnnLeavesAfterAsync(duration);
        }
    }

    [Fact]
    public async Task One_large_step_ends_thousands_of_presences_with_different_deadlines_and_a_ban()
    {
        await _tracker.TrackManyAsync([
            .. Enumerable
                .Range(1, 6_000)
                .Select(i => new TrackRequest(
                    Room,
                    $"user{i}",
                    i % 2 == 0 ? Owner.Connection("c1") : Owner.Lease(TimeSpan.FromSeconds(i), "backend"),
                    Meta.Empty,
                    TimeSpan.FromSeconds(i)
                )),
        ]);
        await _tracker.BanAsync("bob", TimeSpan.FromMinutes(10), "spam").InTime();
        _tracker.ConnectionLost("c1");

        await AdvanceAsync(TimeSpan.FromHours(2));

        Assert.Equal(0, _tracker.Count(Room).Keys);
        Assert.Null(_tracker.FindBan(Room, "bob"));
    }

    [Fact]
    public async Task A_session_in_another_topic_is_replaced_after_one_second()
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var (key, laptop, phone) = ($"user{attempt}", Owner.Connection("laptop"), Owner.Connection("phone"));
            using var older = _tracker.LogIn(key, laptop);
            await _tracker.TrackAsync("match", key, laptop);
            using var newer = _tracker.LogIn(key, phone);
            await _tracker.TrackAsync("lobby", key, phone);

            await AdvanceAsync(TimeSpan.FromSeconds(1));

            Assert.True(older.Replaced.IsCompleted);
            Assert.Equal(["lobby"], _tracker.TopicsOf(key));
        }
    }

    [Fact]
    public async Task Waiting_on_a_stopped_tracker_throws()
    {
        await _tracker.Ready.InTime();
        await _tracker.LeaveAsync().InTime();

        await Assert.ThrowsAsync<TrackerStoppedException>(() => _tracker.WaitForIdleAsync().InTime());
    }

    private async Task AssertAnnLeavesAfterAsync(TimeSpan duration)
    {
        await AdvanceAsync(duration - Millisecond);
        Assert.True(_tracker.IsOnline("ann"));
        await AdvanceAsync(Millisecond);
        Assert.False(_tracker.IsOnline("ann"));
    }

    private async Task AdvanceAsync(TimeSpan duration)
    {
        await _tracker.WaitForIdleAsync().InTime();
        _time.Advance(duration);
        await _tracker.WaitForIdleAsync().InTime();
    }
}
