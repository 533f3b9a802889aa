namespace PresenceTracker.Tests.Protocol.Gossip;

public sealed class GossipOptionsTests
{
    private static readonly TimeSpan Negative = TimeSpan.FromTicks(-1);

    [Fact]
    public void Option_out_of_range_throws_an_exception_that_names_it()
    {
        Assert.Equal(nameof(GossipOptions.ShardCount), InvalidOptionOf(new GossipOptions { ShardCount = 257 }));
        Assert.Equal(nameof(GossipOptions.FanOut), InvalidOptionOf(new GossipOptions { FanOut = 0 }));
        Assert.Equal(nameof(GossipOptions.RoundInterval), InvalidOptionOf(new GossipOptions { RoundInterval = TimeSpan.Zero }));
        Assert.Equal(nameof(GossipOptions.IdleAfter), InvalidOptionOf(new GossipOptions { IdleAfter = TimeSpan.Zero }));
        Assert.Equal(nameof(GossipOptions.ShortSyncTimeout), InvalidOptionOf(new GossipOptions { ShortSyncTimeout = Negative }));
        Assert.Equal(nameof(GossipOptions.LongSyncTimeout), InvalidOptionOf(new GossipOptions { LongSyncTimeout = Negative }));
    }

    private static string? InvalidOptionOf(GossipOptions options) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new CoreDriver(options)).ParamName;
}
