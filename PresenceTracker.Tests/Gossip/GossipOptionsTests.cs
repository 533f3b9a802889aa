namespace PresenceTracker.Tests.Gossip;

public sealed class GossipOptionsTests
{
    private static readonly TimeSpan Negative = TimeSpan.FromTicks(-1);

    [Fact]
    public void Option_out_of_range_throws_an_exception_that_names_it()
    {
        Assert.Equal(nameof(GossipOptions.ShardCount), Refused(new GossipOptions { ShardCount = 257 }));
        Assert.Equal(nameof(GossipOptions.FanOut), Refused(new GossipOptions { FanOut = 0 }));
        Assert.Equal(nameof(GossipOptions.RoundInterval), Refused(new GossipOptions { RoundInterval = TimeSpan.Zero }));
        Assert.Equal(nameof(GossipOptions.IdleAfter), Refused(new GossipOptions { IdleAfter = TimeSpan.Zero }));
        Assert.Equal(nameof(GossipOptions.AgreementWait), Refused(new GossipOptions { AgreementWait = Negative }));
        Assert.Equal(nameof(GossipOptions.AloneWait), Refused(new GossipOptions { AloneWait = Negative }));
    }

    private static string? Refused(GossipOptions options) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new CoreDriver(options)).ParamName;
}
