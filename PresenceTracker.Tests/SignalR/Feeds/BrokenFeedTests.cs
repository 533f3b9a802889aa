using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A failed write closes the connection, which ends all its feeds (subscriptions to topics or keys).</summary>
public sealed class BrokenFeedTests : IAsyncLifetime
{
    private const string Broken = "broken";
    private const string Fine = "fine";

    private readonly PresenceNode _node = PresenceNode.Start(
        new PresenceTrackerOptions { NodePort = 0, Hocon = "akka.loglevel = OFF, presence.leave-grace = 0 s" }
    );
    private FakeConnections _connections = null!;
    private ConnectionPresences _presences = null!;
    private MeterProbe _probe = null!;

    public async Task InitializeAsync()
    {
        await _node.Tracker.Ready.InTime();
        _probe = new MeterProbe(_node.Tracker.Self.Address);
        _connections = new FakeConnections(_node.Tracker);
        var client = ClientThatFailsAt(Broken);
        _presences = _connections.Open(client);
        await _presences.JoinAsync(Fine, "alice", Meta.Empty);
        await _presences.JoinAsync(Broken, "alice", Meta.Empty);
        await Expect.UntilAsync(() => client.IsAborted, "the connection is aborted");
    }

    public async Task DisposeAsync()
    {
        _probe.Dispose();
        _connections.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task Closing_the_connection_ends_all_its_feeds_and_presences()
    {
        await _presences.CloseAsync();

        await WaitForSubscriptionCountAsync(0);
        await Expect.UntilAsync(() => !_node.Tracker.IsOnline("alice"), "alice to leave");
    }

    [Fact]
    public async Task A_later_join_is_rejected_and_subscribes_to_nothing()
    {
        var rejected = await Assert.ThrowsAnyAsync<PresenceException>(() => _presences.JoinAsync("later", "alice", Meta.Empty));

        Assert.Equal(PresenceErrorCode.InternalError, rejected.Code);
        Assert.Empty(_node.Tracker.List("later"));
        await WaitForSubscriptionCountAsync(2);
    }

    [Fact]
    public async Task A_failed_write_of_a_friends_list_closes_the_connection_too()
    {
        var client = ClientThatFailsAt(topic: null);
        var presences = _connections.Open(client);
        await presences.Keys.WatchAsync(["alice"]);
        await Expect.UntilAsync(() => client.IsAborted, "the connection is aborted");
        await WaitForSubscriptionCountAsync(3);

        await presences.CloseAsync();

        await WaitForSubscriptionCountAsync(2);
    }

    /// <param name="topic">Null for the events of a key subscription.</param>
    private static FakePresenceClient ClientThatFailsAt(string? topic) =>
        new(message => message.Topic == topic ? throw new InvalidOperationException("it cannot be sent") : ValueTask.CompletedTask);

    private Task WaitForSubscriptionCountAsync(int expected) =>
        Expect.UntilAsync(
            () => _probe.Read("presence.subscriptions") == expected,
            $"{expected} subscriptions",
            () => $"there are {_probe.Read("presence.subscriptions")}"
        );
}
