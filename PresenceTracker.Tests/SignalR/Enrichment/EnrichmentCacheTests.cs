using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Enrichment;

namespace PresenceTracker.Tests.SignalR.Enrichment;

/// <summary>Eviction from the cache of enricher results.</summary>
public sealed class EnrichmentCacheTests
{
    private const string Room = "room:1";

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void An_entry_with_the_longest_lifetime_stays_cached()
    {
        var cache = new EnrichmentCache(_time);
        _time.Advance(TimeSpan.FromSeconds(1));

        cache.Set(Room, "ann", Meta.Empty, TimeSpan.MaxValue);
        _time.Advance(TimeSpan.FromDays(365));

        Assert.True(cache.TryGet(Room, "ann", out _));
    }

    [Fact]
    public void A_full_cache_evicts_its_oldest_entry()
    {
        var cache = new EnrichmentCache(_time);
        for (var n = 0; n <= EnrichmentCache.EntriesMax; n++)
        {
            cache.Set(Room, $"{n}", Meta.Empty, TimeSpan.FromMinutes(1));
        }

        Assert.False(cache.TryGet(Room, "0", out _));
        Assert.True(cache.TryGet(Room, $"{EnrichmentCache.EntriesMax / 2}", out _));
        Assert.True(cache.TryGet(Room, $"{EnrichmentCache.EntriesMax}", out var last));
        Assert.Same(Meta.Empty, last);
    }

    [Fact]
    public void Replacing_an_entry_repeatedly_does_not_evict_others()
    {
        var cache = new EnrichmentCache(_time);
        var fields = Metas.From(new { filler = new string('x', 1 << 20) });
        cache.Set(Room, "quiet", Meta.Empty, TimeSpan.FromMinutes(1));
        for (var n = 0; n < 100; n++)
        {
            cache.Set(Room, "busy", fields, TimeSpan.FromMinutes(1));
            if (n % 40 == 39)
                cache.Set(Room, $"{n}", Meta.Empty, TimeSpan.FromMinutes(1));
        }

        Assert.True(cache.TryGet(Room, "quiet", out _));
    }

    [Fact]
    public void A_cache_of_large_results_stays_within_64_MiB()
    {
        var cache = new EnrichmentCache(_time);
        var fields = Metas.From(new { filler = new string('x', 1 << 20) });
        for (var n = 0; n < 200; n++)
        {
            cache.Set(Room, $"{n}", fields, TimeSpan.FromMinutes(1));
            Assert.InRange(cache.Bytes, 1 << 20, 64 << 20);
        }

        Assert.Equal((false, true), (cache.TryGet(Room, "0", out _), cache.TryGet(Room, "199", out _)));
    }
}
