using Microsoft.Extensions.Hosting;
using PresenceTracker.Handlers;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>
/// Three nodes that share the events of one handler. Each of them is a reporter, and announces that with a registration: a presence in the
/// handlers topic. A reset tells the handler to discard its earlier state, and is followed by a join for every presence.
/// </summary>
public sealed class OneNodeHandlerTests : IAsyncLifetime
{
    private const int Rooms = 30;

    // The meta limit is below the size of a registration, to which it must not apply.
    private const string Settings = "presence.shards = 2, presence.limits.meta = 32, akka.loglevel = OFF";

    private readonly Owner _owner = Owner.Connection("c1");
    private readonly List<IHost> _hosts = [];
    private readonly List<(int Host, PresenceEvent Change)> _received = [];

    public async Task InitializeAsync()
    {
        for (var n = 0; n < 3; n++)
        {
            var seed = n == 0 ? null : TrackerOf(_hosts[0]).Self.Address;
            _hosts.Add(await NodeHost.StartAsync(Settings, seed, services => services.AddPresenceHandler<OneNodeHandler>()));
        }

        // While a node is new, other nodes duplicate its events. Its registration has behindSeconds once it is no longer new.
        await Expect.UntilAsync(
            () =>
                _hosts.All(host =>
                    TrackerOf(host)
                        .List(Tracker.HandlersTopic)
                        .Count(node => node.Meta.ToString().Contains("behindSeconds\":0", StringComparison.Ordinal)) == _hosts.Count
                ),
            "all reporters to register"
        );

        // The reporters may see the registrations during the first round of joins, but certainly before the second.
        for (var round = 1; round <= 2; round++)
        {
            await TrackerOf(_hosts[0])
                .TrackManyAsync([.. Enumerable.Range(0, Rooms).Select(n => new TrackRequest($"{round}:{n}", "ann", _owner, Meta.Empty))]);
            await ReceiveUntilAsync(() => _received.Select(entry => entry.Change.Id).Distinct().Count() == round * Rooms);
        }

        _received.Clear();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync().InTime();
            host.Dispose();
        }
    }

    [Fact]
    public async Task Each_event_is_delivered_once_and_in_order_and_all_nodes_take_part()
    {
        await ChangeAllRoomsAsync((tracker, room) => tracker.TrackAsync(room, "ann", _owner));
        await ChangeAllRoomsAsync((tracker, room) => tracker.UpdateAsync(room, "ann", _owner, new { isAway = true }));
        await ChangeAllRoomsAsync((tracker, room) => tracker.UntrackAsync(room, "ann", _owner));

        Assert.Equal(3 * Rooms, _received.Select(entry => entry.Change.Id).Distinct().Count());
        Assert.Equal(3 * Rooms, _received.Count);
        Assert.Equal([0, 1, 2], _received.Select(entry => entry.Host).Distinct().Order());
        Assert.All(_received.GroupBy(entry => entry.Change.Presence.Topic), room =>
            Assert.Equal(
                [PresenceEventKind.Joined, PresenceEventKind.Updated, PresenceEventKind.Left],
                room.Select(entry => entry.Change.Kind)
            )
        );
    }

    [Fact]
    public async Task Other_nodes_report_the_leaves_of_a_stopped_node()
    {
        await ChangeAllRoomsAsync((_, room) => TrackerOf(_hosts[2]).TrackAsync(room, "ben", _owner));
        _received.Clear();

        await _hosts[2].StopAsync().InTime();

        await ReceiveUntilAsync(() =>
            _received
                .Where(entry => entry.Change.Kind == PresenceEventKind.Left)
                .Select(entry => entry.Change.Presence.Topic)
                .Distinct()
                .Count() == Rooms
        );
        Assert.All(_received.Where(entry => entry.Change.Kind == PresenceEventKind.Left), entry =>
            Assert.Equal(LeaveReason.NodeLeft, entry.Change.Reason)
        );
    }

    [Fact]
    public void Only_the_first_node_sends_a_reset() => Assert.Equal([1, 0, 0], _hosts.Select(host => HandlerOf(host).Resets.Count));

    /// <summary>Makes one change in each room, through alternating nodes, and waits for the events.</summary>
    private async Task ChangeAllRoomsAsync(Func<Tracker, string, Task> call)
    {
        var before = _received.Count;
        for (var n = 0; n < Rooms; n++)
        {
            await call(TrackerOf(_hosts[n % _hosts.Count]), $"room:{n}");
        }

        await ReceiveUntilAsync(() => _received.Count >= before + Rooms);
    }

    private Task ReceiveUntilAsync(Func<bool> isComplete) =>
        Expect.UntilAsync(
            () =>
            {
                for (var n = 0; n < _hosts.Count; n++)
                {
                    while (HandlerOf(_hosts[n]).Changes.TryRead(out var change))
                        _received.Add((n, change));
                }

                return isComplete();
            },
            "all events to arrive",
            () => string.Join('\n', _received.Select(entry => $"{entry.Host}: {entry.Change}"))
        );

    private static Tracker TrackerOf(IHost host) => host.Services.GetRequiredService<Tracker>();

    private static OneNodeHandler HandlerOf(IHost host) => host.Services.GetServices<IPresenceHandler>().OfType<OneNodeHandler>().Single();
}
