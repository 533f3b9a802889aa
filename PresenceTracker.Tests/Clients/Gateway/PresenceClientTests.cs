using Akka.Cluster.Tools.Client;
using PresenceTracker.Clients;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>The public API of <see cref="PresenceClient"/>. Failover is tested in <c>ClusterClientTests</c>.</summary>
public sealed class PresenceClientTests(ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    private readonly string _topic = cluster.NewTopic();

    private PresenceClient Client => cluster.Client;

    [Fact]
    public async Task Track_update_and_untrack_take_effect_on_the_node()
    {
        Assert.Equal(TrackStatus.Tracked, (await Client.TrackOrUpdateAsync(_topic, "alice", new { level = 1 }).InTime()).Status);
        Assert.Equal("""{"level":1}""", Assert.Single(cluster.Tracker.List(_topic)).Meta.ToString());

        Assert.Equal(TrackStatus.Updated, (await Client.TrackOrUpdateAsync(_topic, "alice", new { level = 2 }).InTime()).Status);
        Assert.Equal("""{"level":2}""", Assert.Single(cluster.Tracker.List(_topic)).Meta.ToString());

        Assert.Equal(TrackStatus.Untracked, (await Client.UntrackAsync(_topic, "alice").InTime()).Status);
        Assert.Empty(cluster.Tracker.List(_topic));
    }

    [Fact]
    public async Task List_count_and_subscribe_show_presences_tracked_by_others()
    {
        const int presences = 1_000;
        var meta = new { text = new string('x', 300) };
        await cluster.Tracker.TrackManyAsync([
            .. Enumerable
                .Range(0, presences)
                .Select(number => new TrackRequest(_topic, $"key-{number % 900}", Backend($"{number}"), Metas.From(meta))),
        ]);

        Assert.Equal(new TopicCount(900, presences), await Client.CountAsync(_topic).InTime());
        await using var subscription = await Client.SubscribeAsync(_topic).InTime();
        Assert.Equal(Listed(cluster.Tracker.List(_topic)), Listed(subscription.Snapshot));
        Assert.Equal(Listed(cluster.Tracker.List(_topic)), Listed(await Client.ListAsync(_topic).InTime()));

        await cluster.Tracker.TrackAsync(_topic, "alice", Backend("a"));
        Assert.Equal((PresenceEventKind.Joined, "alice"), KindAndKey(await subscription.NextEventAsync()));
        await cluster.Tracker.UpdateAsync(_topic, "alice", Backend("a"), new { n = 2 });
        Assert.Equal((PresenceEventKind.Updated, "alice"), KindAndKey(await subscription.NextEventAsync()));
        await cluster.Tracker.UntrackAsync(_topic, "alice", Backend("a"));
        var left = await subscription.NextEventAsync();
        Assert.Equal((PresenceEventKind.Left, "alice", LeaveReason.Untracked), (left.Kind, left.Presence.Key, left.Reason));
    }

    [Fact]
    public async Task Disposing_a_client_removes_only_its_own_presences()
    {
        await Client.TrackOrUpdateAsync(_topic, "alice").InTime();
        await using var watcher = await cluster.Tracker.SubscribeAsync(_topic);
        await using (var other = cluster.NewClient())
        {
            await other.TrackOrUpdateAsync(_topic, "alice").InTime();
            Assert.Equal(PresenceEventKind.Joined, (await watcher.NextEventAsync()).Kind);
            Assert.Equal(TrackStatus.NotTracked, (await other.UntrackAsync(_topic, "bob").InTime()).Status);
        }

        Assert.Equal(LeaveReason.Untracked, (await watcher.NextEventAsync()).Reason);
        Assert.Equal(1, cluster.Tracker.Count(_topic).Metas);
    }

    [Fact]
    public async Task A_cancelled_track_leaves_no_presence()
    {
        using var cancelled = new CancellationTokenSource();
        var ann = Client.TrackOrUpdateAsync(_topic, "ann", cancellationToken: cancelled.Token);
        await cancelled.CancelAsync();
        var ben = Client.TrackOrUpdateAsync(_topic, "ben", cancellationToken: cancelled.Token);

        var isTracked = !await IsCancelledAsync(ann);
        Assert.True(await IsCancelledAsync(ben));
        await Client.TrackOrUpdateAsync(_topic, "cleo").InTime();

        // Ann's call may have completed before it was cancelled. An untrack is sent even with a cancelled token.
        await Expect.UntilAsync(
            () => cluster.Tracker.List(_topic).Contains("ann") == isTracked,
            "ann to be there only if the call says so"
        );
        Assert.True(await IsCancelledAsync(Client.UntrackAsync(_topic, "cleo", cancelled.Token)));
        await Expect.UntilAsync(() => !cluster.Tracker.List(_topic).Contains("cleo"), "cleo to go");
        Assert.DoesNotContain("ben", cluster.Tracker.List(_topic).Keys);
    }

    [Fact]
    public async Task A_call_over_a_client_or_node_limit_fails_without_affecting_others()
    {
        await Assert.ThrowsAsync<LimitExceededException>(() => Client.TrackOrUpdateAsync(new string('t', 513), "alice"));
        await Assert.ThrowsAsync<LimitExceededException>(() => Client.UntrackAsync(_topic, "__proto__"));

        var tooLong = new string('t', 101);
        var calls = (Client.TrackOrUpdateAsync(tooLong, "alice"), Client.TrackOrUpdateAsync(_topic, "alice"));
        var rejected = await Assert.ThrowsAsync<RefusedByClusterException>(() => calls.Item1.InTime());
        Assert.Contains("presence.limits.topic", rejected.Reason, StringComparison.Ordinal);
        Assert.Equal(TrackStatus.Tracked, (await calls.Item2.InTime()).Status);
        await Assert.ThrowsAsync<RefusedByClusterException>(() => Client.SubscribeAsync(tooLong).InTime());
    }

    [Fact]
    public async Task A_validation_error_fails_the_task_instead_of_throwing()
    {
        var invalid = Client.TrackOrUpdateAsync(_topic, "alice", new { X = float.NaN });
        Task[] tooLong = [Client.TrackOrUpdateAsync(new string('t', 513), "alice"), Client.UntrackAsync(new string('t', 513), "alice")];

        await Assert.ThrowsAsync<InvalidMetaException>(() => invalid);
        foreach (var call in tooLong)
        {
            await Assert.ThrowsAsync<LimitExceededException>(() => call);
        }
    }

    /// <summary>An oversized response would never arrive, and the client would retry forever.</summary>
    [Fact]
    public async Task A_thousand_rejections_fit_in_one_response()
    {
        var tooLong = new LeaseCall.Renewal(
            new PresenceId(new string('t', 101), "alice", Backend("a").Id),
            TimeSpan.FromSeconds(30),
            Meta.Empty
        );
        var calls = new ClientMessage.ClientCalls(1, [.. Enumerable.Repeat(tooLong, WireLimits.LeaseCallsMax)], []);

        var results = await new ClientCallExecutor(cluster.Tracker).ServeAsync(calls);

        var serializer = new PresenceSerializer((ExtendedActorSystem)cluster.System);
        var envelope = new ClientEnvelope(results);
        var read = (ClientEnvelope)serializer.FromBinary(serializer.ToBinary(envelope), serializer.Manifest(envelope));
        var refusals = ((ClientMessage.ClientResults)read.Message).Leases.Select(result => result.Refusal).ToList();
        Assert.Contains("presence.limits.topic", refusals[0], StringComparison.Ordinal);
        Assert.Equal(ClientResult.LimitExceeded, refusals[^1]);
        Assert.DoesNotContain(null, refusals);
    }

    [Fact]
    public async Task Calls_and_subscriptions_fail_after_disposal()
    {
        var client = cluster.NewClient();
        var subscription = await client.SubscribeAsync(_topic).InTime();
        await client.DisposeAsync();

        await Assert.ThrowsAsync<TrackerStoppedException>(() => subscription.NextAsync());
        await Assert.ThrowsAsync<TrackerStoppedException>(() => client.TrackOrUpdateAsync(_topic, "alice"));
        await Assert.ThrowsAsync<TrackerStoppedException>(() => client.ListAsync(_topic));
    }

    [Fact]
    public void All_invalid_options_are_reported_together()
    {
        var options = new PresenceClientOptions
        {
            ContactPoints = { "no port", "2001:db8::5" },
            SystemName = "no name",
            Hocon = "presence.subscriber-queue = 0",
        };

        var rejected = Assert.Throws<PresenceConfigurationException>(() => PresenceClient.Start(options));

        Assert.Equal(
            ["ContactPoints", "ContactPoints", "SystemName", "presence.subscriber-queue"],
            rejected.Faults.Select(fault => fault.Key)
        );
        Assert.Throws<PresenceConfigurationException>(() => PresenceClient.Start(new PresenceClientOptions()));
    }

    [Fact]
    public Task A_node_whose_tracker_has_stopped_sends_its_clients_to_others() =>
        AssertRedirectsClientsAsync(node => node.Tracker.LeaveAsync().InTime());

    /// <summary>A call that needs the shard would never be answered, and all others of the client would wait behind it.</summary>
    [Fact]
    public Task A_node_with_a_permanently_failed_shard_sends_its_clients_to_others() =>
        AssertRedirectsClientsAsync(async node =>
        {
            var shards = node.System.ActorSelection($"{ActorPaths.Root}/shard-*");
            for (var crash = 0; crash < 10; crash++)
            {
                shards.Tell(Crash.Delivery);
            }

            await Expect.UntilAsync(() => !node.Tracker.IsReady, "the shards to stay down");
        });

    private static async Task<bool> IsCancelledAsync(Task call)
    {
        await call.InTime().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCanceled;
    }

    private async Task AssertRedirectsClientsAsync(Func<ClusterOfOne, Task> breakAsync)
    {
        var node = new ClusterOfOne();
        await node.InitializeAsync();
        await node.Client.TrackOrUpdateAsync(_topic, "alice").InTime();
        var receptionist = ClusterClientReceptionist.Get(node.System).Underlying;

        await breakAsync(node);

        await receptionist.WatchAsync().InTime();
        await node.DisposeAsync();
    }

    private static Owner Backend(string name) => Owner.Lease(TimeSpan.FromHours(1), name);

    private static (PresenceEventKind, string) KindAndKey(PresenceEvent change) => (change.Kind, change.Presence.Key);

    private static IEnumerable<string> Listed(TopicView view) => view.Select(presence => $"{presence} {presence.Meta}");
}
