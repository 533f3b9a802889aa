namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Access changes while the authorizer holds an answer that it has already read. Each probe records every frame.</summary>
public sealed class OutdatedAnswerTests(ApplicationCluster cluster) : IClassFixture<ApplicationCluster>
{
    private Tracker Tracker => cluster.Edge.Tracker;

    [Theory]
    [InlineData("Banned")]
    [InlineData("Forbidden")]
    public Task No_endpoint_sends_or_tracks_on_an_answer_from_before_a_revocation(string code) =>
        ForEachRowAsync(
            code,
            row => row.IsTopicScoped || code == "Forbidden",
            async (row, visitor, probe) =>
            {
                var gate = cluster.Members.Gates.Hold(visitor.Key);
                var opening = probe.OpenAsync(visitor);
                await gate.AskedAsync();

                if (code == "Forbidden")
                    cluster.Members.Remove(visitor.Key);
                await (
                    code == "Banned" ? Tracker.BanAndWaitAsync(visitor.Key, visitor.Topic) : Tracker.ReauthorizeAndWaitAsync(visitor.Key)
                );
                await TrackAsync(visitor, marker: 1);
                gate.Release();
                await opening;

                Assert.Equal(row.RefusesWithoutCode ? Probe.NoCode : code, probe.Code);
                Assert.DoesNotContain("-mark", probe.Received, StringComparison.Ordinal);
                Assert.Null(Tracker.LastSeen(visitor.Key));
            }
        );

    [Fact]
    public Task No_endpoint_shows_a_user_on_hidden_keys_from_before_their_block() =>
        ForEachRowAsync("Blocked", ShowsUsers, async (row, visitor, probe) =>
        {
            var gate = cluster.Members.Gates.Hold($"hidden from {visitor.Key}");
            var opening = probe.OpenAsync(visitor);
            await gate.AskedAsync();

            var reload = cluster.Members.Gates.Hold($"hidden from {visitor.Key}");
            cluster.Members.HiddenKeys[visitor.Key] = [visitor.MarkerKey(1)];
            await Tracker.ReauthorizeAndWaitAsync(visitor.Key);
            await TrackAsync(visitor, marker: 1);
            gate.Release();
            await TrackAsync(visitor, marker: 2);

            // By the time another client has its list, the outdated answer has had its effect.
            cluster.Members.Add("witness");
            await using var witness = row.NewProbe();
            await witness.OpenAsync(visitor with { User = "witness" });
            await witness.UntilAsync(visitor.MarkerKey(1));
            reload.Release();
            await opening;

            await probe.UntilAsync(visitor.MarkerKey(2));
            Assert.DoesNotContain(visitor.MarkerKey(1), probe.Received, StringComparison.Ordinal);
        });

    private static bool ShowsUsers(AccessRow row) =>
        row.IsRequest
            ? row.HubMethods is ["List"] || row.Route.EndsWith("/presences", StringComparison.Ordinal)
            : row
                is {
                    HubMethods: not ["WatchCount" or "TrackPresence" or "ListenToTopic", ..],
                    Kind: not nameof(ChannelKind.SupabaseBroadcast)
                };

    private Task TrackAsync(Visitor visitor, int marker) =>
        Tracker.TrackAsync(visitor.Topic, visitor.MarkerKey(marker), Owner.Connection("marks"));

    private Task ForEachRowAsync(string name, Func<AccessRow, bool> applies, Func<AccessRow, Visitor, Probe, Task> test) =>
        Assert.AllAsync(cluster.Rows.Where(applies), async (row, index) =>
        {
            var visitor = new Visitor(cluster, $"{row.TopicPrefix}{name}-{index:00}", $"{name}-{index:00}");
            cluster.Members.Add(visitor.Key);
            await TrackAsync(visitor, marker: 0);
            await using var probe = row.NewProbe();
            await test(row, visitor, probe);
        });
}
