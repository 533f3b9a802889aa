namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks the size limits of messages and of each peer's push window, using the protocol's own size estimates. Also checks that application
/// messages are never duplicated or reordered.
/// </summary>
internal sealed class MessageChecker : Checker
{
    // The overhead around a message's entries and removals: envelope, range and address.
    private const int EnvelopeBytesMax = 512;

    // The allowance per node for its shard epochs and earlier incarnations. The largest observed value is 96.
    private const int NodeBytes = 256;

    private const int AnnouncementBytes = 128;

    private readonly SortedDictionary<(ulong From, NodeId To), Queue<(ulong Number, int Bytes)>> _unacknowledged = [];

    public override string Rule => "messages and windows are bounded, and no message is duplicated or reordered";

    public override void GossipReceiving(SimulatedNode node, GossipInput input)
    {
        switch (input)
        {
            case GossipInput.PeerUp up:
                _unacknowledged.Remove((node.ProcessId, up.Peer));
                break;
            case GossipInput.PeerGone gone:
                _unacknowledged.Remove((node.ProcessId, gone.Peer));
                break;
            case GossipInput.MessageReceived(var from, GossipMessage.PushAck ack)
                when _unacknowledged.TryGetValue((node.ProcessId, from), out var sent):
                while (sent.TryPeek(out var oldest) && oldest.Number <= ack.Number)
                {
                    sent.Dequeue();
                }

                break;
        }
    }

    public override void GossipSent(SimulatedNode node, NodeId to, GossipMessage message)
    {
        var limit = ChangesBytesMax(node);
        switch (message)
        {
            case GossipMessage.Push push:
                Require(ChangesSize.Of(push.Changes), limit, push);
                Push(node, to, push);
                break;
            case GossipMessage.PushFrame frame:
                Require(frame.Pushes.Sum(push => ChangesSize.Of(push.Changes)), limit, frame);
                foreach (var push in frame.Pushes)
                    Push(node, to, push);
                break;
            case GossipMessage.PullReply { Changes: { } changes } reply:
                Require(ChangesSize.Of(changes), limit, reply);
                break;
            default:
                RequireShort(node, MessageSize.Of(node.StartedAs, message), message);
                break;
        }
    }

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message) =>
        RequireShort(node, MessageSize.Of(node.Address, message), message);

    public override void DeliverySent(SimulatedNode node, DeliveryMessage message)
    {
        if (message is DeliveryMessage.Frame frame)
            Require(frame.Parts.Sum(part => part.Content.Length), node.Options.Delivery.FrameBytesMax, message);
    }

    public override void Delivered(SimulatedNode node, NodeId from, int number, int before)
    {
        if (number <= before)
            throw Violation($"message {number} of {from} reached {node} after {before}");
    }

    public override void OverlaySent(SimulatedNode node, NodeId to, OverlayMessage message) =>
        RequireShort(node, MessageSize.Of(node.StartedAs, message), message);

    public override void BroadcastSent(SimulatedNode node, BroadcastMessage message)
    {
        var bytes = MessageSize.Of(node.StartedAs, message);
        if (message is BroadcastMessage.IHave)
        {
            Require(bytes, EnvelopeBytesMax + (AnnouncementBytes * BroadcastOptions.AnnouncementsMax), message);
            return;
        }

        RequireShort(node, bytes - ((message as BroadcastMessage.Gossip)?.Payload.Length ?? 0), message);
        if (message is BroadcastMessage.Gossip gossip)
        {
            switch (node.Cluster.Payloads.Get(gossip.Payload))
            {
                case GossipEnvelope { Message: GossipMessage.Push push }:
                    Require(ChangesSize.Of(push.Changes), ChangesBytesMax(node), push);
                    break;
                case MembershipEnvelope envelope:
                    RequireShort(node, MessageSize.Of(envelope.From.Address, envelope.Message), envelope.Message);
                    break;
            }
        }
    }

    private static int ChangesBytesMax(SimulatedNode node) => node.Options.Replication.Set.MessageBytesMax + EnvelopeBytesMax;

    private void Push(SimulatedNode node, NodeId to, GossipMessage.Push push)
    {
        if (!_unacknowledged.TryGetValue((node.ProcessId, to), out var sent))
        {
            _unacknowledged[(node.ProcessId, to)] = sent = [];
        }

        // A single push may exceed a small window, but only if no other push is unacknowledged.
        sent.Enqueue((push.Number, ChangesSize.Of(push.Changes)));
        var bytes = sent.Sum(unacknowledged => unacknowledged.Bytes);
        if (sent.Count > 1 && bytes > node.Options.Gossip.PushBytesMax)
        {
            throw Violation($"{node} has {bytes} bytes of pushes to {to} unacknowledged; the limit is {node.Options.Gossip.PushBytesMax}");
        }
    }

    /// <summary>The size of a message without presences may depend only on the number of nodes.</summary>
    private void RequireShort(SimulatedNode node, int bytes, object message) =>
        Require(bytes, EnvelopeBytesMax + (NodeBytes * node.Options.Nodes), message);

    private void Require(int bytes, int limit, object message)
    {
        if (bytes > limit)
        {
            throw Violation($"a message of {bytes} bytes; the limit is {limit}: {message}");
        }
    }
}
