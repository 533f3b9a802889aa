using System.Threading.Channels;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Protocol.Bans;

/// <summary>Bans on real nodes, including programs that use the bans topic directly.</summary>
public sealed class BanTests() : SeveralNodesTest(count: 2, "akka.loglevel = OFF, presence.limits.bans-size = 16 KiB")
{
    private const string BobsBanKey = PresenceBan.KeyPrefix + "bob";

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly Owner Lease = Owner.Lease(Hour, "ban");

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
        Assert.Equal(A.FindBan(Room, "bob"), Assert.Single(A.List<PresenceBan>(Tracker.BansTopic)).Meta);
        Assert.Equal(("bob", "spam", Room), await changes.Reader.ReadAsync().AsTask().InTime());
        await B.BanAsync("bob", 2 * Hour, "more spam", Room);
        Assert.Equal(("bob", "more spam", Room), await changes.Reader.ReadAsync().AsTask().InTime());

        await A.UnbanAsync("bob", Room);

        Assert.Null(A.FindBan(Room, "bob"));
        await UntilUnbannedAsync();
    }

    [Fact]
    public async Task Unstamped_ban_lease_bans_and_can_be_replaced_and_lifted_through_any_node()
    {
        await A.BanAsync("bob", Hour, "first");
        await A.UnbanAsync("bob");
        await UntilUnbannedAsync();

        await B.TrackOrUpdateAsync(Tracker.BansTopic, BobsBanKey, Lease, new PresenceBan(DateTimeOffset.UtcNow + Hour, "second", null));
        await UntilBannedAsync("second");
        await B.TrackOrUpdateAsync(
            Tracker.BansTopic,
            BobsBanKey,
            Lease,
            new PresenceBan(DateTimeOffset.UtcNow + (Hour / 2), "third", null)
        );
        await UntilBannedAsync("third");

        await A.UnbanAsync("bob");
        await UntilUnbannedAsync();
    }

    [Fact]
    public async Task Ending_the_lease_of_a_ban_lifts_the_ban()
    {
        await A.BanAsync("bob", Hour, "spam");
        await UntilBannedAsync("spam");

        await B.UntrackAsync(Tracker.BansTopic, BobsBanKey, Lease);

        await UntilUnbannedAsync();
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

    private Task UntilBannedAsync(string reason) =>
        UntilAsync(
            node => node.FindBan(Room, "bob")?.Reason == reason && node.Count(Tracker.BansTopic).Metas == 1,
            $"bob to be banned for {reason}"
        );

    private Task UntilUnbannedAsync() =>
        UntilAsync(node => node.FindBan(Room, "bob") is null && node.Count(Tracker.BansTopic).Metas == 0, "bob to be unbanned");

    private Task UntilAsync(Func<Tracker, bool> condition, string what) => Expect.UntilAsync(() => condition(A) && condition(B), what);
}
