using PresenceTracker.Protocol.Bans;

namespace PresenceTracker.Tests.Protocol.Bans;

/// <summary>
/// How long the ban table keeps a ban or an unban, and how it stays within its memory limit. <c>Write</c> stores a local change, and
/// <c>Merge</c> one from a peer. An unban is an entry whose <c>Until</c> is 0.
/// </summary>
public sealed class BanTableTests : IPartContext
{
    private const int BytesMax = 16 * 1024;
    private const long Now = 1_000 * TimeSpan.TicksPerDay;
    private const long Day = TimeSpan.TicksPerDay;

    private static readonly BanKey Bob = new("bob", Topic: null);

    private readonly BanTable _table = new(new BanOptions { BytesMax = BytesMax });
    private int _rejected;

    MonotonicTime IPartContext.Now => default;

    [Fact]
    public void An_unban_is_kept_until_the_ban_that_it_cancels_would_have_ended()
    {
        var ban = BanValue.None.Next(Now, Now + (30 * Day), "spam");
        _table.Write(Bob, BanValue.None.Next(Now + 1, until: 0, ""), Now, this);
        _table.Merge(Bob, ban, source: 1, Now, this);

        _table.Sweep(Now + (29 * Day), this);
        _table.Merge(Bob, ban, source: 1, Now + (29 * Day), this);
        Assert.Equal(0, _table[Bob].Until);

        _table.Sweep(Now + (30 * Day), this);
        _table.Merge(Bob, ban, source: 1, Now + (30 * Day), this);
        Assert.Equal((0, 0), (_table.Rows.Count, _table.Bytes));
    }

    [Fact]
    public void Expired_bans_make_room_for_new_ones()
    {
        for (var n = 0; n < 100; n++)
            _table.Write(new BanKey($"user {n}", null), BanValue.None.Next(Now, Now + Day, ""), Now, this);
        Assert.InRange(_rejected, 1, 99);

        Assert.True(_table.Write(Bob, BanValue.None.Next(Now + Day, Now + (2 * Day), ""), Now + Day, this));
    }

    [Fact]
    public void Remote_bans_and_unbans_use_at_most_three_times_the_limit_and_evict_no_active_ban()
    {
        _table.Write(Bob, BanValue.None.Next(Now, Now + Day, "spam"), Now, this);

        for (var n = 1; n <= 2_000; n++)
        {
            _table.Merge(new BanKey($"user {n}", null), BanValue.None.Next(Now + n, n % 2 * (Now + Day), ""), source: 1, Now + n, this);
            Assert.InRange(_table.Bytes, 1, 3 * BytesMax);
        }

        Assert.Equal(("spam", Now + 2_000), (_table[Bob].Reason, _table[new BanKey("user 2000", null)].Stamp));
        Assert.InRange(_rejected, 800, 999);
    }

    void IPartContext.Execute(object effect) => _rejected += effect is BanRejected ? 1 : 0;

    void IPartContext.Tell(Part part, object message) => throw new NotSupportedException();

    void IPartContext.Schedule(object message, TimeSpan after) => throw new NotSupportedException();

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();
}
