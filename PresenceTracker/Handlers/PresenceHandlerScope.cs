namespace PresenceTracker.Handlers;

/// <summary>
/// Specifies which nodes call their presence handler for an event: every node, the node that holds the presence, or any one node.
/// </summary>
public enum PresenceHandlerScope
{
    /// <summary>
    /// The handler on every node receives the events of the whole cluster. When the last node stops gracefully, it reports a leave for
    /// every presence.
    /// </summary>
    EveryNode,

    /// <summary>
    /// Only the handler on the node that holds the presence receives its events. When that node stops or crashes, no handler receives
    /// the leaves of its presences. Use <see cref="EveryNode"/> or <see cref="OneNode"/> for cleanup that must survive a crash.
    /// A lease that is handed over leaves one node and joins another, without a <see cref="KeyChange"/>.
    /// </summary>
    OwnNode,

    /// <summary>
    /// The handler on one running node receives each event, whichever node holds the presence. Use it to write to a database or send a
    /// notification. The events of a topic go to the same node until a node joins or leaves the cluster.
    /// </summary>
    /// <remarks>
    /// <para>Delivery is at least once. When a node starts, stops or crashes, events of about ten seconds can arrive twice with the same
    /// <see cref="PresenceEvent.Id"/>. Skip ids that you have stored.</para>
    /// <para>At those times, a node can also report the current state of a key under a new id, so <see cref="KeyChange.Came"/> or
    /// <see cref="KeyChange.Went"/> can arrive twice in a row. Events from different nodes can arrive out of order. The one with the
    /// latest <see cref="PresenceEvent.At"/> is correct, even if the nodes' clocks are up to a minute apart.</para>
    /// <para>During a network partition, each side reports that the users on the other side have left. They are reported again when the
    /// partition heals. If the affected keys are unknown, as after a crash, a node calls <see cref="IPresenceHandler.ResetAsync"/>.</para>
    /// <para>When the last node of a cluster stops gracefully, it reports a leave for every presence.</para>
    /// <para>Nodes without the handler take no part, so you can add it in a rolling deployment. Handlers on different nodes share the
    /// events if their types have the same full name.</para>
    /// </remarks>
    OneNode,
}
