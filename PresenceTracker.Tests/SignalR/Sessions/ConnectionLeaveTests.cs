using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>
/// Joins and leaves when either tracking or the feed (the subscription to the topic) fails. The feeds use a separate node,
/// so that each can be stopped alone.
/// </summary>
public sealed class ConnectionLeaveTests : IAsyncLifetime
{
    private const string Room = "room:1";

    private readonly PresenceNode _node = Start();
    private readonly PresenceNode _feedNode = Start();
    private readonly TaskCompletionSource _sending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _releaseSend = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FakePresenceClient _client;
    private FakeConnections _connections = null!;
    private ConnectionPresences _presences = null!;

    public ConnectionLeaveTests() =>
        _client = new FakePresenceClient(async _ =>
        {
            _sending.TrySetResult();
            await _releaseSend.Task;
        });

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_node.Tracker.Ready, _feedNode.Tracker.Ready).InTime();
        _connections = new FakeConnections(_node.Tracker, _feedNode.Tracker);
        _presences = _connections.Open(_client);
    }

    public async Task DisposeAsync()
    {
        _releaseSend.TrySetResult();
        _connections.Dispose();
        await _feedNode.DisposeAsync();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task A_leave_takes_effect_while_a_send_to_the_client_is_blocked()
    {
        await _presences.JoinAsync(Room, "ann", Meta.Empty);
        await _sending.Task.InTime();

        var leaving = _presences.LeaveAsync(Room);

        await Expect.UntilAsync(() => !_node.Tracker.List(Room).Contains("ann"), "ann to leave");
        Assert.False(leaving.IsCompleted);
        _releaseSend.SetResult();
        await leaving.InTime();
    }

    [Fact]
    public async Task A_leave_that_fails_to_untrack_aborts_the_connection()
    {
        _releaseSend.SetResult();
        await _presences.JoinAsync(Room, "ann", Meta.Empty);
        await _node.DisposeAsync();

        await Assert.ThrowsAnyAsync<PresenceException>(() => _presences.LeaveAsync(Room)).InTime();

        Assert.True(_client.IsAborted);
    }

    [Fact]
    public async Task A_join_whose_subscription_fails_never_tracks_the_presence()
    {
        await using var subscription = await _node.Tracker.SubscribeAsync(Room);
        await _feedNode.DisposeAsync();

        await Assert.ThrowsAnyAsync<PresenceException>(() => _presences.JoinAsync(Room, "ann", Meta.Empty)).InTime();

        await _node.Tracker.TrackAsync(Room, "last", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(["last"], (await subscription.NextAsync()).Joins.Select(joined => joined.Key));
    }

    private static PresenceNode Start() => PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = "akka.loglevel = OFF" });
}
