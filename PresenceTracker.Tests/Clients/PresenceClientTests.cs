using Akka.Cluster.Tools.Client;
using PresenceTracker.Clients;
using PresenceTracker.Tests.Actors;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Clients;

/// <summary>
/// A program outside the cluster, by what it can call. How it fails over is shown by <see cref="Cluster.ClusterClientTests"/>.
/// </summary>
public sealed class PresenceClientTests(ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    private readonly string _topic = cluster.NewTopic();

    private PresenceClient Client => cluster.Client;

    [Fact]
    public async Task What_it_tracks_updates_and_untracks_the_nodes_list()
    {
        Assert.Equal(TrackStatus.Tracked, (await Client.TrackOrUpdateAsync(_topic, "alice", new { level = 1 }).InTime()).Status);
        Assert.Equal("""{"level":1}""", Assert.Single(cluster.Tracker.List(_topic)).Meta.ToString());

        Assert.Equal(TrackStatus.Updated, (await Client.TrackOrUpdateAsync(_topic, "alice", new { level = 2 }).InTime()).Status);
        Assert.Equal("""{"level":2}""", Assert.Single(cluster.Tracker.List(_topic)).Meta.ToString());

        Assert.Equal(TrackStatus.Untracked, (await Client.UntrackAsync(_topic, "alice").InTime()).Status);
        Assert.Empty(cluster.Tracker.List(_topic));
    }

    [Fact]
    public async Task It_lists_counts_and_follows_what_others_track()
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
    public async Task Its_presences_are_its_own_and_end_with_it()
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
    public async Task Who_is_tracked_by_a_cancelled_call_is_not_there()
    {
        using var cancelled = new CancellationTokenSource();
        var ann = Client.TrackOrUpdateAsync(_topic, "ann", cancellationToken: cancelled.Token);
        await cancelled.CancelAsync();
        var ben = Client.TrackOrUpdateAsync(_topic, "ben", cancellationToken: cancelled.Token);

        var isThere = !await IsCancelledAsync(ann);
        Assert.True(await IsCancelledAsync(ben));
        await Client.TrackOrUpdateAsync(_topic, "cleo").InTime();

        // The end of a presence is asked for all the same.
        await Expect.UntilAsync(() => cluster.Tracker.List(_topic).Contains("ann") == isThere, "ann to be there only if the call says so");
        Assert.True(await IsCancelledAsync(Client.UntrackAsync(_topic, "cleo", cancelled.Token)));
        await Expect.UntilAsync(() => !cluster.Tracker.List(_topic).Contains("cleo"), "cleo to go");
        Assert.DoesNotContain("ben", cluster.Tracker.List(_topic).Keys);
    }

    [Fact]
    public async Task What_is_beyond_a_limit_is_refused_here_or_by_the_node_and_keeps_nothing_else_from_being_done()
    {
        await Assert.ThrowsAsync<LimitExceededException>(() => Client.TrackOrUpdateAsync(new string('t', 513), "alice"));
        await Assert.ThrowsAsync<LimitExceededException>(() => Client.UntrackAsync(_topic, "__proto__"));

        var tooLong = new string('t', 101);
        var calls = (Client.TrackOrUpdateAsync(tooLong, "alice"), Client.TrackOrUpdateAsync(_topic, "alice"));
        var refused = await Assert.ThrowsAsync<RefusedByClusterException>(() => calls.Item1.InTime());
        Assert.Contains("presence.limits.topic", refused.Reason, StringComparison.Ordinal);
        Assert.Equal(TrackStatus.Tracked, (await calls.Item2.InTime()).Status);
        await Assert.ThrowsAsync<RefusedByClusterException>(() => Client.SubscribeAsync(tooLong).InTime());
    }

    [Fact]
    public async Task What_is_refused_here_fails_the_task_and_not_the_call()
    {
        var lost = Client.TrackOrUpdateAsync(_topic, "alice", new { X = float.NaN });
        Task[] tooLong = [Client.TrackOrUpdateAsync(new string('t', 513), "alice"), Client.UntrackAsync(new string('t', 513), "alice")];

        await Assert.ThrowsAsync<InvalidMetaException>(() => lost);
        foreach (var call in tooLong)
        {
            await Assert.ThrowsAsync<LimitExceededException>(() => call);
        }
    }

    /// <summary>An answer that does not fit into a message is never heard, and the client asks again for ever.</summary>
    [Fact]
    public async Task A_thousand_refused_calls_are_answered_in_one_message()
    {
        var tooLong = LeaseCall.Renewal(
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
    public async Task After_it_was_disposed_every_call_and_subscription_says_so()
    {
        var client = cluster.NewClient();
        var subscription = await client.SubscribeAsync(_topic).InTime();
        await client.DisposeAsync();

        await Assert.ThrowsAsync<TrackerStoppedException>(() => subscription.NextAsync());
        await Assert.ThrowsAsync<TrackerStoppedException>(() => client.TrackOrUpdateAsync(_topic, "alice"));
        await Assert.ThrowsAsync<TrackerStoppedException>(() => client.ListAsync(_topic));
    }

    [Fact]
    public void Options_that_cannot_be_used_are_named_together()
    {
        var options = new PresenceClientOptions
        {
            ContactPoints = { "no port", "2001:db8::5" },
            SystemName = "no name",
            Hocon = "presence.subscriber-queue = 0",
        };

        var refused = Assert.Throws<PresenceConfigurationException>(() => PresenceClient.Start(options));

        Assert.Equal(
            ["ContactPoints", "ContactPoints", "SystemName", "presence.subscriber-queue"],
            refused.Faults.Select(fault => fault.Key)
        );
        Assert.Throws<PresenceConfigurationException>(() => PresenceClient.Start(new PresenceClientOptions()));
    }

    [Fact]
    public Task A_node_whose_tracker_has_stopped_sends_its_clients_to_others() =>
        SendsClientsAwayAsync(node => node.Tracker.LeaveAsync().InTime());

    /// <summary>A call that needs the shard would never be answered, and all others of the client would wait behind it.</summary>
    [Fact]
    public Task A_node_of_which_a_shard_stays_down_sends_its_clients_to_others() =>
        SendsClientsAwayAsync(async node =>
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

    private async Task SendsClientsAwayAsync(Func<ClusterOfOne, Task> breakAsync)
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

    private static (PresenceEventKind, string) KindAndKey(PresenceEvent told) => (told.Kind, told.Presence.Key);

    private static IEnumerable<string> Listed(TopicView view) => view.Select(presence => $"{presence} {presence.Meta}");
}
