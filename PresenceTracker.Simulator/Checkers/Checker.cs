namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// An invariant of every simulation run. The simulator calls these methods as events occur, and a checker throws at the first violation.
/// </summary>
internal abstract class Checker
{
    /// <summary>The invariant, as printed in a failure report.</summary>
    public abstract string Rule { get; }

    /// <summary>A process is about to start.</summary>
    public virtual void Started(SimulatedNode node) { }

    /// <summary>A new node has the last-seen tables of its neighbours.</summary>
    public virtual void LastSeenLoaded(SimulatedNode node) { }

    /// <summary>The process is gone, for whatever reason.</summary>
    public virtual void Ended(SimulatedNode node) { }

    /// <summary>The node begins a graceful leave.</summary>
    public virtual void Leaving(SimulatedNode node) { }

    /// <summary>A stopping node records last-seen times for presences that it still lists.</summary>
    public virtual void HandingOver(SimulatedNode node, ImmutableArray<PresenceEvent> leaves) { }

    /// <summary>The node has completed a graceful leave, and is about to stop.</summary>
    public virtual void Left(SimulatedNode node) { }

    /// <summary>A caller's request to a shard has failed.</summary>
    public virtual void RequestFailed(SimulatedNode node, RequestFault fault) { }

    /// <summary>A shard confirms to a caller that it has removed all presences of the owner.</summary>
    public virtual void OwnerUntracked(SimulatedNode node, string owner, int shard) { }

    /// <summary>The node closes the connections that own these presences, at the request of another node.</summary>
    public virtual void OwnersDisconnected(SimulatedNode node, ImmutableArray<PresenceId> ids) { }

    /// <summary>A client has logged in, and is about to track its presence.</summary>
    public virtual void LoggedIn(Client client, LoginClaim claim) { }

    /// <summary>A node closes a connection, because its client has a later one.</summary>
    public virtual void LoginSuperseded(Client client) { }

    /// <summary>A client is notified that newer logins have replaced its own.</summary>
    public virtual void LoginReplaced(Client client) { }

    /// <summary>Called at least once per simulated second.</summary>
    public virtual void TimePassed(SimulatedCluster cluster) { }

    /// <summary>A node sends a membership message.</summary>
    public virtual void MembershipSent(SimulatedNode node, string address, MembershipMessage message) { }

    /// <summary>A node is about to handle a membership message.</summary>
    public virtual void MembershipReceiving(SimulatedNode node, SimulatedNode from, MembershipMessage message) { }

    /// <summary>A node's membership core has produced an effect, such as marking another node down.</summary>
    public virtual void MembershipDecided(SimulatedNode node, MembershipEffect effect) { }

    /// <summary>A node's gossip part is about to handle an input.</summary>
    public virtual void GossipReceiving(SimulatedNode node, GossipInput input) { }

    /// <summary>A node has completed its initial synchronization.</summary>
    public virtual void BecameSynced(SimulatedNode node) { }

    public virtual void GossipSent(SimulatedNode node, NodeId to, GossipMessage message) { }

    public virtual void DeliverySent(SimulatedNode node, DeliveryMessage message) { }

    /// <summary>A node's delivery part is about to handle an input or a membership change.</summary>
    public virtual void DeliveryReceiving(SimulatedNode node, object message) { }

    /// <summary>A node has accepted a caller's message to a group.</summary>
    public virtual void MessageAccepted(SimulatedNode node, ulong group, int number) { }

    /// <summary>A node notifies its readers that they may have missed messages.</summary>
    public virtual void MessagesMissed(SimulatedNode node, DeliveryEffect.MessagesMissed notice) { }

    public virtual void BarrierEnded(SimulatedNode node, DeliveryEffect.BarrierEnded barrier) { }

    /// <summary>An application message from another node has arrived.</summary>
    /// <param name="number">The sender's sequence number, starting at 1.</param>
    /// <param name="before">The number of the previous message received from that sender, or 0.</param>
    public virtual void Delivered(SimulatedNode node, NodeId from, int number, int before) { }

    /// <summary>A node is about to handle another node's calls for leases.</summary>
    public virtual void LeaseRequestReceiving(SimulatedNode node, LeaseMessage.LeaseRequest request) { }

    /// <summary>The overlay of a node is about to handle an input.</summary>
    public virtual void OverlayReceiving(SimulatedNode node, TopologyInput input) { }

    public virtual void OverlaySent(SimulatedNode node, NodeId to, OverlayMessage message) { }

    /// <summary>The overlay of a node has handled an input.</summary>
    public virtual void OverlayHandled(SimulatedNode node) { }

    /// <summary>A node sends a message of the broadcast protocol.</summary>
    public virtual void BroadcastSent(SimulatedNode node, BroadcastMessage message) { }

    /// <summary>A node has received a broadcast for the first time.</summary>
    public virtual void BroadcastDelivered(SimulatedNode node, Envelope payload) { }

    /// <summary>A shard begins an epoch.</summary>
    public virtual void EpochBegan(SimulatedNode node, ReplicaId replica) { }

    /// <summary>A shard is about to handle a membership change.</summary>
    public virtual void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect) { }

    /// <summary>A shard sends an input to its node's gossip part.</summary>
    public virtual void ShardReported(SimulatedNode node, int shard, GossipInput input) { }

    /// <summary>A shard sends its own changes to a backup, possibly before it has flushed them.</summary>
    public virtual void BackupSending(ReplicaChanges changes) { }

    /// <summary>A shard is about to end one of its own presences without a caller's request, for example after a lease takeover.</summary>
    public virtual void Yielded(SimulatedNode node, PresenceId id) { }

    /// <summary>A subscriber has received its initial snapshot.</summary>
    public virtual void SubscriberBegan(SimulatedNode node, Subscriber subscriber, TopicView view) { }

    /// <summary>A shard is about to publish changes to readers.</summary>
    /// <param name="isRelease">Whether this is the first batch after a shard restart, which replaces the previous epoch's view.</param>
    public virtual void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease) { }

    /// <summary>A subscriber has applied a diff.</summary>
    public virtual void SubscriberNotified(SimulatedNode node, Subscriber subscriber, TopicDiff diff) { }

    /// <summary>A node sends an event to the receiver for the first time.</summary>
    public virtual void Reported(SimulatedNode node, KeyEvent report) { }

    /// <summary>The idle phase begins: faults have ended, the nodes have converged, and clients make no changes.</summary>
    public virtual void IdleBegan(SimulatedCluster cluster) { }

    /// <summary>The idle phase ends. By now, the state of dead nodes must have been purged.</summary>
    public virtual void IdleEnded(SimulatedCluster cluster) { }

    /// <summary>After the idle phase, a node is about to send an empty broadcast to test the broadcast tree.</summary>
    public virtual void TestBroadcastBegan(SimulatedNode origin) { }

    /// <summary>The test broadcast has had enough time to reach every node.</summary>
    public virtual void TestBroadcastEnded(SimulatedNode origin) { }

    public virtual void AllTestBroadcastsEnded() { }

    protected CheckFailedException Violation(string details) => new(GetType().Name, Rule, details);
}

/// <summary>An invariant was violated. This ends the run.</summary>
/// <param name="foundBy">The name of the checker.</param>
/// <param name="rule">The violated invariant.</param>
/// <param name="details">What the checker observed.</param>
internal sealed class CheckFailedException(string foundBy, string rule, string details) : Exception($"{rule}: {details}")
{
    public string FoundBy { get; } = foundBy;
}
