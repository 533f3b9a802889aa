using System.Threading.Channels;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Protocol.Bans;

/// <summary>Bans on real nodes.</summary>
public sealed class BanTests() : SeveralNodesTest(count: 2, "akka.loglevel = OFF, presence.limits.bans-size = 16 KiB")
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task ListBans_returns_the_bans_in_force_of_all_nodes_in_order()
    {
        await A.BanAsync("bob", Hour, "spam", Room);
        await B.BanAsync("bob", Hour, "abuse");
        await B.BanAsync("cat", Hour, "mistake");
        await A.BanAsync("ann", Hour, "flood");
        await B.UnbanAsync("cat");

        (string, string?, string)[] expected = [("ann", null, "flood"), ("bob", null, "abuse"), ("bob", Room, "spam")];
        await UntilAsync(
            node => node.ListBans().Select(row => (row.Key, row.Ban.Topic, row.Ban.Reason)).SequenceEqual(expected),
            "three bans"
        );
    }

    [Fact]
    public async Task Every_node_reports_a_ban_and_its_change_and_lists_it_until_the_unban()
    {
        var changes = Channel.CreateUnbounded<(string, string, string?)>();
        B.BanChanged += (key, ban) => changes.Writer.TryWrite((key, ban.Reason, B.FindBan(Room, key)?.Topic));

        await A.BanAsync("bob", Hour, "spam", Room);
        Assert.Equal(A.FindBan(Room, "bob"), Assert.Single(A.ListBans()).Ban);
        Assert.Equal(("bob", "spam", Room), await changes.Reader.ReadAsync().AsTask().InTime());
        await B.BanAsync("bob", 2 * Hour, "more spam", Room);
        Assert.Equal(("bob", "more spam", Room), await changes.Reader.ReadAsync().AsTask().InTime());

        await A.UnbanAsync("bob", Room);

        Assert.Null(A.FindBan(Room, "bob"));
        await UntilUnbannedAsync();
    }

    [Fact]
    public async Task A_ban_is_no_presence_and_a_presence_cannot_pose_as_one()
    {
        await A.BanAsync("ann", Hour, "spam");
        var ban = new PresenceBan(DateTimeOffset.UtcNow + Hour, "spam", null);

        var error = await Assert.ThrowsAsync<LimitExceededException>(() =>
            B.TrackAsync("presence:bans", "banned:bob", Owner.Lease(Hour), ban)
        );

        Assert.Contains("BanAsync", error.Message, StringComparison.Ordinal);
        Assert.Empty(A.Topics());
    }

    [Fact]
    public async Task A_full_table_rejects_new_bans_but_not_changes_and_unbans()
    {
        using var metrics = new MeterProbe(A.Self.Address);
        var full = await Assert.ThrowsAsync<LimitExceededException>(async () =>
        {
            for (var n = 0; n < 100; n++)
                await A.BanAsync($"user {n}", Hour);
        });

        Assert.Equal("presence.limits.bans-size", full.Option);
        Assert.Equal(1, metrics.Read("presence.bans.rejected"));
        Assert.InRange(metrics.Read("presence.bans.size"), 15 * 1024, 16 * 1024);
        await A.BanAsync("user 0", 2 * Hour);
        await A.UnbanAsync("user 1");
        await A.BanAsync("bob", Hour);
        await UntilAsync(node => node.FindBan(Room, "bob") is not null && node.FindBan(Room, "user 1") is null, "bob to replace user 1");
    }

    private Task UntilUnbannedAsync() =>
        UntilAsync(node => node.FindBan(Room, "bob") is null && node.ListBans().Count == 0, "bob to be unbanned");

    private Task UntilAsync(Func<Tracker, bool> condition, string what) => Expect.UntilAsync(() => condition(A) && condition(B), what);
}
