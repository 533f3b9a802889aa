using Microsoft.Extensions.Hosting;
using PresenceTracker.Handlers;

namespace PresenceTracker.Tests.Library.Handlers;

public sealed class PresenceHandlerTests : IAsyncLifetime
{
    private const int QueueDiffs = 8;
    private const string Room = "room:1";

    private readonly Owner _owner = Owner.Connection("c1");
    private IHost _a = null!;
    private IHost _b = null!;

    private Tracker A => _a.Services.GetRequiredService<Tracker>();

    private Tracker B => _b.Services.GetRequiredService<Tracker>();

    private EveryNodeHandler EveryNodeOnA => _a.Services.GetServices<IPresenceHandler>().OfType<EveryNodeHandler>().Single();

    private OwnNodeHandler OwnNodeOnA => _a.Services.GetServices<IPresenceHandler>().OfType<OwnNodeHandler>().Single();

    public async Task InitializeAsync()
    {
        _a = await StartAsync();
        _b = await StartAsync(A.Self.Address);
    }

    public async Task DisposeAsync()
    {
        foreach (var host in new[] { _b, _a })
        {
            await host.StopAsync().InTime();
            host.Dispose();
        }
    }

    [Fact]
    public async Task EveryNode_handler_receives_remote_joins_updates_and_leaves()
    {
        await B.TrackAsync(Room, "bob", _owner, new { n = 1 });
        var joined = await NextAsync(EveryNodeOnA);
        Assert.Equal((PresenceEventKind.Joined, null), (joined.Kind, joined.LeaveReason));
        await B.UpdateAsync(Room, "bob", _owner, new { n = 2 });
        var updated = await NextAsync(EveryNodeOnA);
        Assert.Null(updated.LeaveReason);
        Assert.Equal(
            (PresenceEventKind.Updated, """{"n":1}""", """{"n":2}"""),
            (updated.Kind, updated.Previous!.Meta.ToString(), updated.Presence.Meta.ToString())
        );
        await B.UntrackAsync(Room, "bob", _owner);
        var left = await NextAsync(EveryNodeOnA);
        Assert.Equal((PresenceEventKind.Left, LeaveReason.Untracked, B.Self), (left.Kind, left.LeaveReason, left.Presence.Node));
    }

    [Fact]
    public async Task Handler_on_a_new_node_receives_no_joins_for_existing_presences()
    {
        await A.TrackManyAsync([.. Enumerable.Range(0, 1_000).Select(n => new TrackRequest($"room:{n}", "ann", _owner, Meta.Empty))]);
        using var c = await StartAsync(A.Self.Address);
        var tracker = c.Services.GetRequiredService<Tracker>();
        Assert.Equal(1_000, tracker.TopicsOf("ann").Count);
        var handler = c.Services.GetServices<IPresenceHandler>().OfType<EveryNodeHandler>().Single();

        await tracker.TrackAsync(Room, "ann", Owner.Connection("c2"));
        await tracker.TrackAsync(Room, "bob", _owner);

        Assert.Equal((PresenceEventKind.Joined, KeyChange.None), await NextWithKeyAsync(handler));
        var bob = await NextAsync(handler);
        Assert.Equal((PresenceEventKind.Joined, "bob"), (bob.Kind, bob.Presence.Key));
        await c.StopAsync().InTime();
    }

    [Fact]
    public async Task Key_change_marks_the_first_and_last_device_across_nodes()
    {
        var other = Owner.Connection("c2");
        await A.TrackAsync(Room, "ann", _owner);
        Assert.Equal((PresenceEventKind.Joined, KeyChange.Came), await NextWithKeyAsync(EveryNodeOnA));
        await B.TrackAsync(Room, "ann", other);
        Assert.Equal((PresenceEventKind.Joined, KeyChange.None), await NextWithKeyAsync(EveryNodeOnA));
        await A.UpdateAsync(Room, "ann", _owner, new { n = 1 });
        Assert.Equal((PresenceEventKind.Updated, KeyChange.None), await NextWithKeyAsync(EveryNodeOnA));
        await A.UntrackAsync(Room, "ann", _owner);
        Assert.Equal((PresenceEventKind.Left, KeyChange.None), await NextWithKeyAsync(EveryNodeOnA));
        await B.UntrackAsync(Room, "ann", other);
        Assert.Equal((PresenceEventKind.Left, KeyChange.Went), await NextWithKeyAsync(EveryNodeOnA));
    }

    [Fact]
    public async Task Batch_of_changes_has_one_Came_and_one_Went_per_key()
    {
        var owners = Enumerable.Range(0, 5).Select(n => Owner.Connection($"c{n}")).ToList();
        await A.TrackManyAsync([.. owners.Select(owner => new TrackRequest(Room, "ann", owner, Meta.Empty))]);
        var joins = new List<KeyChange>();
        var leaves = new List<KeyChange>();
        foreach (var _ in owners)
        {
            joins.Add((await NextWithKeyAsync(EveryNodeOnA)).Key);
        }

        await Task.WhenAll(owners.Select(owner => A.UntrackAsync(Room, "ann", owner)));
        foreach (var _ in owners)
        {
            leaves.Add((await NextWithKeyAsync(EveryNodeOnA)).Key);
        }

        Assert.Equal([KeyChange.Came, .. Enumerable.Repeat(KeyChange.None, owners.Count - 1)], joins);
        Assert.Equal([.. Enumerable.Repeat(KeyChange.None, owners.Count - 1), KeyChange.Went], leaves);
    }

    [Fact]
    public async Task OwnNode_handler_receives_only_local_events()
    {
        await B.TrackAsync(Room, "bob", _owner);
        Assert.Equal("bob", (await NextAsync(EveryNodeOnA)).Presence.Key);
        await A.TrackAsync(Room, "alice", _owner);

        Assert.Equal("alice", (await NextAsync(OwnNodeOnA)).Presence.Key);
    }

    [Fact]
    public async Task Handler_that_throws_receives_the_next_event()
    {
        await A.TrackAsync(Room, "mallory", _owner);
        await A.TrackAsync(Room, "alice", _owner);

        Assert.Equal("alice", (await NextAsync(EveryNodeOnA)).Presence.Key);
        Assert.Equal("alice", (await NextAsync(OwnNodeOnA)).Presence.Key);
    }

    [Fact]
    public async Task Slow_handler_delays_no_other_handler_and_catches_up_with_a_net_change()
    {
        var gate = new TaskCompletionSource();
        EveryNodeOnA.Gate = gate.Task;
        for (var i = 0; i < 10 * QueueDiffs; i++)
        {
            await A.TrackAsync(Room, $"user {i}", _owner);
            Assert.Equal($"user {i}", (await NextAsync(OwnNodeOnA)).Presence.Key);
            await A.UntrackAsync(Room, $"user {i}", _owner);
            Assert.Equal($"user {i}", (await NextAsync(OwnNodeOnA)).Presence.Key);
        }

        await A.TrackAsync(Room, "last", _owner);
        gate.SetResult();

        var present = new HashSet<string>();
        var received = 0;
        while (!present.Contains("last"))
        {
            var change = await NextAsync(EveryNodeOnA);
            Assert.True(change.Kind == PresenceEventKind.Joined ? present.Add(change.Presence.Key) : present.Remove(change.Presence.Key));
            received++;
        }

        Assert.Equal(["last"], present);
        Assert.InRange(received, 1, 5 * QueueDiffs);
    }

    private static Task<IHost> StartAsync(string? seed = null) =>
        NodeHost.StartAsync($"presence.shards = 2, presence.subscriber-queue = {QueueDiffs}", seed, services =>
            services.AddPresenceHandler<EveryNodeHandler>().AddPresenceHandler<OwnNodeHandler>()
        );

    private static async Task<(PresenceEventKind Kind, KeyChange Key)> NextWithKeyAsync(RecordingHandler handler) =>
        ((await NextAsync(handler)).Kind, await handler.Keys.ReadAsync().AsTask().InTime());

    private static Task<PresenceEvent> NextAsync(RecordingHandler handler) => handler.Changes.ReadAsync().AsTask().InTime();
}
