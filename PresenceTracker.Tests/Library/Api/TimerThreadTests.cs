using PresenceTracker.Threading;

namespace PresenceTracker.Tests.Library.Api;

public sealed class TimerThreadTests : IDisposable
{
    private readonly TimerThread _clock = new();
    private readonly BlockingCollection<(string Name, TimeSpan After, bool OnPool)> _fired = [];

    public void Dispose()
    {
        _clock.Dispose();
        _fired.Dispose();
    }

    /// <summary>A handler that is woken early finds nothing due, and may never be woken again.</summary>
    [Fact]
    public void Timers_fire_in_order_never_early_and_outside_the_thread_pool()
    {
        // Earlier timers are set first, so that the order holds even if the process pauses in between.
        using var never = Start("never", 3_600_000);
        using var changed = Start("changed", 3_600_000);
        using var soon = Start("soon", 15);
        changed.Change(TimeSpan.FromMilliseconds(35), Timeout.InfiniteTimeSpan);
        using var late = Start("late", 60);

        var fired = Take(3);

        Assert.Equal(["soon", "changed", "late"], fired.Select(timer => timer.Name));
        Assert.All(fired.Zip([15, 35, 60]), pair =>
            Assert.True(pair.First.After.TotalMilliseconds >= pair.Second, $"{pair.First} fired before {pair.Second} ms")
        );
        Assert.DoesNotContain(fired, timer => timer.OnPool);
    }

    [Fact]
    public void A_periodic_timer_fires_until_it_is_disposed()
    {
        var beat = Start("beat", 10, period: 10);
        Take(3);
        beat.Dispose();

        // Timers fire in order on one thread, so a beat that was already running has finished by the time this one fires.
        using var drained = Start("drained", 0);
        while (Take(1).Single().Name != "drained") { }

        using var after = Start("after", 50);

        Assert.Equal("after", Take(1).Single().Name);
    }

    [Fact]
    public void No_timer_can_be_set_after_disposal()
    {
        using var timer = Start("never", 3_600_000);

        _clock.Dispose();

        Assert.False(timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan));
    }

    private ITimer Start(string name, int milliseconds, int period = Timeout.Infinite)
    {
        var start = _clock.GetTimestamp();
        return _clock.CreateTimer(
            _ => _fired.Add((name, _clock.GetElapsedTime(start), Thread.CurrentThread.IsThreadPoolThread)),
            null,
            TimeSpan.FromMilliseconds(milliseconds),
            TimeSpan.FromMilliseconds(period)
        );
    }

    private List<(string Name, TimeSpan After, bool OnPool)> Take(int count) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(_ => _fired.TryTake(out var timer, Expect.WaitTimeout) ? timer : throw new TimeoutException("no timer fired")),
        ];
}
