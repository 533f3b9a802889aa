using System.Globalization;
using System.Text;

namespace PresenceTracker.Simulator.Workloads;

/// <summary>Subscribes to one topic at one address, and records the events. It resubscribes when the node restarts.</summary>
internal sealed class SimulatedWatch(SimulatedCluster cluster, History history, int slot, string topic)
{
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(50);

    private SimulatedNode? _node;
    private Subscriber? _subscriber;
    private WatchSession? _session;

    public void Start()
    {
        var now = cluster.Events.Elapsed;
        _node = cluster.At(slot).Find(node => node.Shards.Count > 0);
        if (_node is null)
        {
            history.Add(new Refusal(slot, IsStream: true, new Span(now, now), $"{topic}: no process accepts connections"));
        }

        if (_node is not { IsReady: true })
        {
            // A stream begins when its node is ready.
            cluster.Events.After(ReconnectDelay, Start);
            return;
        }

        _subscriber = new Subscriber(topic);
        _node.Tell(_node.ShardOf(topic).Name, new SubscribeRequest(_node, _subscriber));
    }

    public void OnSnapshot(Subscriber subscriber, TopicView view)
    {
        if (subscriber == _subscriber)
        {
            var now = cluster.Events.Elapsed;
            _session = new WatchSession(slot, topic);
            _session.State(view.Select(presence => Shown(presence, now)), now);
            history.Add(_session);
        }
    }

    public void OnDiff(Subscriber subscriber, TopicDiff diff)
    {
        if (subscriber == _subscriber)
        {
            var now = cluster.Events.Elapsed;
            _session!.Diff(
                diff.Events.Where(change => change.Kind != PresenceEventKind.Left).Select(change => Shown(change.Presence, now)),
                diff.Events.Where(change => change.Kind != PresenceEventKind.Joined)
                    .Select(change => (change.Presence.Key, (change.Previous ?? change.Presence).Ref)),
                now
            );
        }
    }

    /// <summary>Ends the stream if it belongs to this node, and schedules a reconnect.</summary>
    public void Ended(SimulatedNode node)
    {
        if (node == _node && _subscriber is not null)
        {
            var now = cluster.Events.Elapsed;
            _session?.End(now);
            history.Add(new Refusal(slot, IsStream: true, new Span(now, now), $"{topic}: the process is gone"));
            (_subscriber, _session) = (null, null);
            cluster.Events.After(ReconnectDelay, Start);
        }
    }

    private ShownPresence Shown(Presence presence, TimeSpan now) =>
        new(presence.Key, presence.Ref, NumberOf(presence.Meta), SimulatedCluster.SlotOf(presence.Node.Address), now);

    /// <summary>Reads the number from a meta of the form <c>{"n":123}</c>.</summary>
    public static int NumberOf(Meta meta) => int.Parse(Encoding.UTF8.GetString(meta.Utf8.Span[5..^1]), CultureInfo.InvariantCulture);
}
