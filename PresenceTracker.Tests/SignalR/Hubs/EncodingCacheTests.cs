using System.Runtime.CompilerServices;
using PresenceTracker.SignalR.Sending;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class EncodingCacheTests
{
    private int _encodings;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Concurrent_callers_share_one_encoding_of_each_format(bool isWeak)
    {
        var cache = new EncodingCache(formatCount: 2, isWeak);
        var results = new byte[100][];

        Parallel.For(0, results.Length, i => results[i] = Get(cache, i % 2));

        Assert.Equal(2, _encodings);
        Assert.All(results.Index(), result => Assert.Equal([(byte)(result.Index % 2)], result.Item));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void Only_a_weak_cache_encodes_again_after_all_callers_have_finished(bool isWeak, int encodings)
    {
        var cache = new EncodingCache(formatCount: 1, isWeak);
        GetAndDiscard(cache);

        GC.Collect();

        Assert.Equal([0], Get(cache, 0));
        Assert.Equal(encodings, _encodings);
    }

    // Not inlined, so that the stack of the test does not keep the encoding alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void GetAndDiscard(EncodingCache cache) => Get(cache, 0);

    private byte[] Get(EncodingCache cache, int format) => cache.GetOrAdd(format, format, source =>
        {
            Interlocked.Increment(ref _encodings);
            return new[] { (byte)source };
        });
}
