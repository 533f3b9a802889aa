using PresenceTracker.Handlers;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Tests.Timeouts;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Leases;

/// <summary>Subscribers that keep a list with <c>Add</c> and <c>Remove</c>, while presences are replaced without an event.</summary>
public sealed class SubscriberListTests : VirtualHostsTest
{
    private const string OneShard = "\npresence.shards = 1\n";
    private const string TinyQueue = OneShard + "presence.subscriber-queue = 1\n";

    private static readonly string[] Keys = [.. Enumerable.Range(0, 50).Select(index => $"user{index}")];

    [Theory]
    [InlineData("a handover to this node")]
    [InlineData("a handover to another node")]
    [InlineData("two handovers")]
    [InlineData("a restart of the holder's shard")]
    [InlineData("a restart of this node's shard")]
    public async Task Lists_end_empty_if_leases_are_updated_or_ended_after(string exchange)
    {
        var (holder, host) = await StartAsync(OneShard, services =>
            services.AddPresenceHandler<EveryNodeHandler>().AddPresenceHandler<OneNodeHandler>().AddPresenceHandler<OwnNodeHandler>()
        );
        var (reader, handlers) = (host.Tracker, host.Host.Services.GetServices<IPresenceHandler>().Cast<ListHandler>().ToList());
        var peer = exchange is "a handover to another node" or "two handovers" ? await StartPeerAsync(reader) : null;
        var beforeJoins = await SubscribeAsync(reader);
        await TrackAsync(exchange == "a restart of this node's shard" ? reader : holder.Tracker);
        var (beforeExchange, earlier) = (await SubscribeAsync(reader), reader.List(Room));

        if (exchange.Contains("handover", StringComparison.Ordinal))
            await SettleAsync(holder.Tracker.LeaveAsync());
        else
            await RestartShardAsync(
                exchange == "a restart of the holder's shard" ? holder : host.Host.Services.GetRequiredService<PresenceNode>()
            );
        if (exchange == "two handovers")
            await SettleAsync(peer!.LeaveAsync());

        Assert.Empty(reader.List(Room).Intersect(earlier));
        Assert.Equal(earlier.Select(presence => presence.Ref), reader.List(Room).Select(presence => presence.Ref));
        Subscribers[] subscribers = [beforeJoins, beforeExchange, await SubscribeAsync(reader)];
        var lists = subscribers.SelectMany(both => both.Lists).Concat(handlers[..2].Select(handler => handler.List)).ToList();
        await UpdateHalfAsync(reader);
        Assert.All(lists, list => list.AssertHas(reader.List(Room)));
        handlers[2].List.AssertHas(reader.List(Room).Where(presence => presence.Node.Address == reader.Self.Address));

        await EndAsync(reader);
        Assert.All(lists.Append(handlers[2].List), list => list.AssertHas([]));
    }

    [Fact]
    public async Task Reads_and_updates_name_the_new_node_and_a_leave_names_the_node_of_its_join()
    {
        var (holder, host) = await StartAsync(OneShard);
        var (reader, former) = (host.Tracker, holder.Tracker.Self);
        await TrackAsync(holder.Tracker);
        var room = DisposeAfterTest(await reader.SubscribeAsync(Room));
        await SettleAsync(holder.Tracker.LeaveAsync());
        Assert.All(reader.List(Room).Concat(reader.GetByKey(Keys[0])), presence => Assert.Equal(reader.Self, presence.Node));

        await Time.RunAsync(reader.UpdateAsync(Room, Keys[0], LongLease, new { status = "away" }));
        await Time.RunAsync(reader.UntrackAsync(Room, Keys[1], LongLease));

        var (updated, left) = (await room.NextEventAsync(), await room.NextEventAsync());
        Assert.Equal([former, reader.Self, former], [updated.Previous!.Node, updated.Presence.Node, left.Presence.Node]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Lists_end_empty_if_the_handover_is_merged_into_the_diff_after_an_overflow(bool hasEvents)
    {
        var (holder, host) = await StartAsync(TinyQueue);
        await TrackAsync(holder.Tracker);
        var slow = await SubscribeAsync(host.Tracker, reads: false);
        await OverflowAsync(host.Tracker);
        await SettleAsync(holder.Tracker.LeaveAsync());
        if (hasEvents)
            await UpdateHalfAsync(host.Tracker);

        slow.BeginReading();
        await Time.AdvanceAsync(Seconds(1));
        Assert.All(slow.Lists, list => list.AssertHas(host.Tracker.List(Room)));
        await EndAsync(host.Tracker);

        Assert.All(slow.Lists, list => list.AssertHas([]));
    }

    [Fact]
    public async Task A_slow_handler_of_its_nodes_presences_gets_a_join_for_a_lease_that_has_arrived_and_changed_meanwhile()
    {
        var (holder, host) = await StartAsync(TinyQueue, services => services.AddPresenceHandler<OwnNodeHandler>());
        var (handler, resumed) = ((ListHandler)host.Host.Services.GetRequiredService<IPresenceHandler>(), new TaskCompletionSource());
        await TrackAsync(holder.Tracker);
        handler.Resumed = resumed.Task;
        await OverflowAsync(host.Tracker);
        await SettleAsync(holder.Tracker.LeaveAsync());
        await UpdateHalfAsync(host.Tracker);

        resumed.SetResult();
        await Time.AdvanceAsync(Seconds(1));
        handler.List.AssertHas(host.Tracker.List(Room));
        await EndAsync(host.Tracker);

        handler.List.AssertHas([]);
    }

    [Fact]
    public async Task A_key_subscription_reports_only_the_end_of_a_lease_that_was_handed_over()
    {
        var (holder, host) = await StartAsync(OneShard);
        await TrackAsync(holder.Tracker);
        var friends = DisposeAfterTest(await host.Tracker.SubscribeKeysAsync(Keys));
        await SettleAsync(holder.Tracker.LeaveAsync());

        await Time.RunAsync(host.Tracker.UntrackAsync(Room, Keys[0], LongLease));

        var diff = await friends.NextAsync();
        Assert.Empty(diff.CameOnline);
        Assert.Equal([Keys[0]], diff.WentOffline);
    }

    private async Task<(PresenceNode Holder, JobHost Reader)> StartAsync(string hocon, Action<IServiceCollection>? add = null)
    {
        var holder = (await StartClusterAsync(OneShard, count: 1))[0];
        var host = await StartHostAsync(holder.Tracker, services =>
        {
            services.Configure<PresenceTrackerOptions>(options => options.Hocon += hocon);
            add?.Invoke(services);
        });
        return (holder, host);
    }

    private async Task<Tracker> StartPeerAsync(Tracker seed)
    {
        var peer = StartNode(options => options.Seeds.Add(seed.Self.Address), OneShard).Tracker;
        await SettleAsync(peer.Ready);
        return peer;
    }

    private async Task SettleAsync(Task call)
    {
        await Time.RunAsync(call);
        await Time.AdvanceAsync(Seconds(5));
    }

    private Task RestartShardAsync(PresenceNode node)
    {
        node.System.ActorSelection($"{ActorPaths.Root}/shard-0").Tell(Crash.Delivery);
        return Time.AdvanceAsync(Seconds(5));
    }

    private Task TrackAsync(Tracker node) =>
        SettleAsync(node.TrackManyAsync([.. Keys.Select(key => new TrackRequest(Room, key, LongLease, Meta.Empty))]));

    private Task UpdateHalfAsync(Tracker node) =>
        SettleAsync(Task.WhenAll(Keys[..25].Select(key => node.UpdateAsync(Room, key, LongLease, new { status = "away" }))));

    private Task EndAsync(Tracker node) => SettleAsync(node.UntrackManyAsync([.. Keys.Select(key => (Room, key, LongLease))]));

    private async Task OverflowAsync(Tracker node)
    {
        for (var round = 0; round < 3; round++)
        {
            await Time.RunAsync(node.TrackAsync(Room, "visitor", Owner.Connection("c1")));
            await Time.RunAsync(node.UntrackAsync(Room, "visitor", Owner.Connection("c1")));
        }
    }

    private async Task<Subscribers> SubscribeAsync(Tracker node, bool reads = true)
    {
        var both = new Subscribers(DisposeAfterTest(await node.SubscribeAsync(Room)), DisposeAfterTest(await node.SubscribeEventsAsync()));
        if (reads)
            both.BeginReading();
        return both;
    }

    private sealed class Subscribers(Subscription room, EventSubscription all)
    {
        public KeptList[] Lists { get; } = [new(room.Snapshot), new(all.Snapshot.SelectMany(topic => topic))];

        public void BeginReading()
        {
            _ = ReadRoomAsync();
            _ = ReadAllAsync();
        }

        private async Task ReadRoomAsync()
        {
            await foreach (var diff in room.Diffs())
                diff.Events.ToList().ForEach(Lists[0].Apply);
        }

        private async Task ReadAllAsync()
        {
            await foreach (var (change, _) in all.Events())
                Lists[1].Apply(change);
        }
    }

    private sealed class KeptList(IEnumerable<Presence> snapshot)
    {
        private readonly List<Presence> _presences = [.. snapshot];
        private readonly List<Presence> _unknown = [];

        public void Apply(PresenceEvent change)
        {
            var removed = change.Previous ?? change.Presence;
            if (change.Kind != PresenceEventKind.Joined && !_presences.Remove(removed))
                _unknown.Add(removed);
            if (change.Kind != PresenceEventKind.Left)
                _presences.Add(change.Presence);
        }

        public void AssertHas(IEnumerable<Presence> expected)
        {
            Assert.Empty(_unknown);
            Assert.Equal(expected.Select(presence => presence.Ref).Order(), _presences.Select(presence => presence.Ref).Order());
        }
    }

    private abstract class ListHandler(PresenceHandlerScope scope) : IPresenceHandler
    {
        public KeptList List { get; } = new([]);

        public Task Resumed { get; set; } = Task.CompletedTask;

        public PresenceHandlerScope Scope => scope;

        public async ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            await Resumed.WaitAsync(cancellationToken);
            List.Apply(change);
        }
    }

    private sealed class EveryNodeHandler() : ListHandler(PresenceHandlerScope.EveryNode);

    private sealed class OneNodeHandler() : ListHandler(PresenceHandlerScope.OneNode);

    private sealed class OwnNodeHandler() : ListHandler(PresenceHandlerScope.OwnNode);
}
