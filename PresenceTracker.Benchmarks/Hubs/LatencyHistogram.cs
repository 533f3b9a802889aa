namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Counts latencies in buckets that are 1 % wide, so that millions of samples need no allocation. Not thread-safe.</summary>
internal sealed class LatencyHistogram
{
    private const double BucketRatio = 1.01;

    // Covers one microsecond to several hours.
    private readonly long[] _buckets = new long[2_400];

    public long Count { get; private set; }

    public void Record(TimeSpan latency)
    {
        _buckets[(int)Math.Log(Math.Max(1, latency.TotalMicroseconds), BucketRatio)]++;
        Count++;
    }

    /// <returns>The upper bound of the quantile's bucket, in milliseconds.</returns>
    public double Quantile(double fraction)
    {
        var bucket = 0;
        for (var counted = 0L; counted < Count * fraction; bucket++)
            counted += _buckets[bucket];
        return Math.Pow(BucketRatio, bucket) / 1_000;
    }
}
