using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Coalescing of updates that arrive faster than the update interval.</summary>
public sealed class UpdateCoalescingTests
{
    private const string Room = "room:1";

    private readonly FakeTimeProvider _time = new();
    private readonly TimeSpan _interval = new PresenceHubOptions().UpdateInterval;

    [Fact]
    public async Task The_size_limit_and_the_update_interval_apply_before_the_authorizer()
    {
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions { InMemory = true, Hocon = "presence.limits.meta = 100" }.WithSystemClock(_time)
        );
        using var connections = new FakeConnections(node.Tracker);
        var authorizer = new CountingAuthorizer();
        var alice = connections.Open(new FakePresenceClient(), authorizer);
        var oversized = Metas.From(new { text = new string('x', 100) });
        await Assert.ThrowsAsync<LimitExceededException>(() => alice.JoinAsync(Room, "alice", oversized));
        await alice.JoinAsync(Room, "alice", Numbered(0));
        await Assert.ThrowsAsync<LimitExceededException>(() => alice.UpdateAsync(Room, oversized));
        Assert.Equal(1, authorizer.Calls);
        await using var room = await node.Tracker.SubscribeAsync(Room);

        for (var n = 1; n <= 1_000; n++)
            await alice.UpdateAsync(Room, Numbered(n));
        _time.Advance(_interval);

        // The join, a burst of ten, and the last update.
        Assert.Equal(2, await room.CountUntilAsync("""{"n":1000,"call":12}"""));
        await alice.CloseAsync();
    }

    [Fact]
    public async Task The_connection_closes_if_the_authorizer_throws_for_a_delayed_update()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions().WithSystemClock(_time));
        using var connections = new FakeConnections(node.Tracker);
        var (client, authorizer) = (new FakePresenceClient(), new CountingAuthorizer());
        var alice = connections.Open(client, authorizer);
        await alice.JoinAsync(Room, "alice", Numbered(0));
        for (var n = 1; n <= 20; n++)
            await alice.UpdateAsync(Room, Numbered(n));

        authorizer.Throws = true;
        _time.Advance(_interval);

        await Expect.UntilAsync(() => client.IsAborted, "the connection to close");
        await alice.CloseAsync();
    }

    [Fact]
    public async Task Message_limits_apply_before_the_authorizer()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions().WithSystemClock(_time));
        using var connections = new FakeConnections(node.Tracker);
        var outsider = connections.Open(new FakePresenceClient());

        await Assert.ThrowsAsync<PresenceRefusedException>(() => outsider.SendAsync(Room, "said", 1));
        await Assert.ThrowsAsync<LimitExceededException>(() => outsider.SendAsync(Room, new string('x', 5_000), 1));
        await outsider.CloseAsync();
    }

    [Fact]
    public async Task Only_the_last_update_of_each_interval_is_published()
    {
        const int Updates = 100;
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions().WithSystemClock(_time));
        using var connections = new FakeConnections(node.Tracker);
        var alice = connections.Open(new FakePresenceClient());
        await alice.JoinAsync(Room, "alice", Numbered(0));
        await using var room = await node.Tracker.SubscribeAsync(Room);

        for (var n = 1; n <= Updates; n++)
            await alice.UpdateAsync(Room, Numbered(n));

        Assert.Equal($"{Numbered(1)}", $"{(await room.NextEventAsync()).Presence.Meta}");
        _time.Advance(_interval);
        Assert.Equal($"{Numbered(Updates)}", $"{(await room.NextEventAsync()).Presence.Meta}");
        await alice.CloseAsync();
    }

    [Fact]
    public async Task A_pending_update_that_equals_the_published_meta_causes_no_event()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions().WithSystemClock(_time));
        using var connections = new FakeConnections(node.Tracker);
        var alice = connections.Open(new FakePresenceClient());
        await alice.JoinAsync(Room, "alice", Numbered(0));
        await using var room = await node.Tracker.SubscribeAsync(Room);

        // Without a synchronization context, advancing the clock sends the pending update to the shard synchronously.
        await Task.Run(async () =>
        {
            foreach (var n in new[] { 1, 2, 1 })
                await alice.UpdateAsync(Room, Numbered(n));
            _time.Advance(_interval);
        });
        await node.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));

        Assert.Equal("""{"n":1}""", (await room.NextEventAsync()).Presence.Meta.ToString());
        Assert.Equal("bob", (await room.NextEventAsync()).Presence.Key);
        await alice.CloseAsync();
    }

    [Fact]
    public async Task A_leave_or_rejoin_discards_the_pending_update()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions().WithSystemClock(_time));
        using var connections = new FakeConnections(node.Tracker);
        var alice = connections.Open(new FakePresenceClient());
        await using var room = await node.Tracker.SubscribeAsync(Room);
        await alice.JoinAsync(Room, "alice", Numbered(0));
        await alice.UpdateAsync(Room, Numbered(1));
        await alice.UpdateAsync(Room, Numbered(2));
        await alice.LeaveAsync(Room);
        foreach (var joined in new[] { 3, 6 })
        {
            await alice.JoinAsync(Room, "alice", Numbered(joined));
            await alice.UpdateAsync(Room, Numbered(joined + 1));
            await alice.UpdateAsync(Room, Numbered(joined + 2));
        }

        _time.Advance(_interval);

        var metas = new List<string>();
        do
        {
            metas.Add((await room.NextEventAsync()).Presence.Meta.ToString());
        } while (metas[^1] != Numbered(8).ToString());

        Assert.Equal(new[] { 0, 1, 1, 3, 4, 6, 7, 8 }.Select(n => Numbered(n).ToString()), metas);
        await alice.CloseAsync();
    }

    private static Meta Numbered(int n) => Metas.From(new { n });

    private sealed class CountingAuthorizer : OpenAuthorizer
    {
        public int Calls { get; private set; }

        public bool Throws { get; set; }

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        ) => Throws ? throw new InvalidOperationException("The database is down.") : new(meta.With(new { call = ++Calls }));
    }
}
