using PresenceTracker.Load;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Decides the minimum time between two batches of a topic, from its size and, while the node is busy, its rate of change. See decision 20
/// in docs/internals/decisions.md. Not thread-safe.
/// </summary>
internal sealed class BatchWindow(PresenceHubOptions options, ProcessLoad load)
{
    // The rate is measured over this many diffs, so that a short burst in a quiet topic is not delayed.
    private const int SampleDiffs = 16;

    // A topic's shed updates are published together, so a short window collects them, and a quiet topic is not delayed.
    private const int WindowsPerSheddingInterval = 16;

    private static readonly TimeSpan RateWindowMax = TimeSpan.FromMilliseconds(50);

    // About the resolution of the system timer.
    private static readonly TimeSpan RateWindowMin = TimeSpan.FromMilliseconds(2);

    private TimeSpan _rateWindow;
    private TimeSpan _sampleTime;
    private int _sampleDiffs;

    /// <summary>The window that the number of subscribers alone demands. Can be called from any thread.</summary>
    public TimeSpan ForSize(int subscribers) => Min(options.DiffWindowPerConnection * subscribers, options.DiffWindowMax);

    public TimeSpan For(int subscribers)
    {
        var (forSize, forRate) = (ForSize(subscribers), Min(_rateWindow, options.DiffWindowMax));
        if (subscribers == 0 || !options.HasDefaultDiffWindow)
            return forSize;

        var window = Max(forSize, Min(load.Latest.SheddingInterval / WindowsPerSheddingInterval, options.DiffWindowMax));
        return forRate > window && load.IsBusy() ? forRate : window;
    }

    /// <summary>Call it for each batch. The window doubles while batches have several diffs, and is reset after a pause.</summary>
    /// <param name="elapsed">The time since the previous batch.</param>
    public void Record(int diffs, TimeSpan elapsed)
    {
        if (_rateWindow == TimeSpan.Zero)
            Sample(diffs, elapsed);
        else if (elapsed > 4 * RateWindowMax)
            _rateWindow = TimeSpan.Zero;
        else if (diffs > 1)
            _rateWindow = Min(2 * _rateWindow, RateWindowMax);
        else
        {
            // The batch had only one diff, so stop batching. At the maximum window this can happen by chance, so halve it first.
            _rateWindow = _rateWindow == RateWindowMax ? RateWindowMax / 2 : TimeSpan.Zero;
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    // Starts batching if the maximum window would collect at least two diffs. The initial window is sized for four.
    private void Sample(int diffs, TimeSpan elapsed)
    {
        (_sampleDiffs, _sampleTime) = (_sampleDiffs + diffs, _sampleTime + elapsed);
        if (_sampleDiffs < SampleDiffs)
            return;

        var meanInterval = _sampleTime / _sampleDiffs;
        if (2 * meanInterval <= RateWindowMax)
            _rateWindow = Max(RateWindowMin, Min(4 * meanInterval, RateWindowMax));
        (_sampleDiffs, _sampleTime) = (0, TimeSpan.Zero);
    }
}
