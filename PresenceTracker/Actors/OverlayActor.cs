using PresenceTracker.Load;
using PresenceTracker.Protocol.Collections;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Topology;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>
/// Maintains this node's neighbors in a large cluster, and broadcasts changes through them. The decisions are in
/// <see cref="OverlayPart"/>; this actor adds the network, the metrics and the encoding of payloads.
/// </summary>
internal sealed class OverlayActor : PeerActor
{
    private readonly OverlayPart _part;

    public OverlayActor(NodeRuntime runtime, NodeId self)
        : base(runtime, Part.Overlay)
    {
        var options = new TopologyOptions { FullMeshLimit = runtime.Settings.FullMeshLimit };
        options = options with
        {
            Broadcast = options.Broadcast with { StoredBytesMax = MemoryBudget.Fit(options.Broadcast.StoredBytesMax) },
        };
        _part = new OverlayPart(options, self, new Prng(runtime.RandomSeed), Encode, Decode);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case OverlayEnvelope envelope:
                CountReceived(envelope.From, envelope.Bytes);
                Runtime.Metrics.OverlayReceived(envelope.Message);
                message = new TopologyInput.OverlayReceived(envelope.From, envelope.Message);
                break;
            case BroadcastEnvelope envelope:
                CountReceived(envelope.From, envelope.Bytes);
                Runtime.Metrics.OverlayReceived(envelope.Message);
                message = new TopologyInput.BroadcastReceived(envelope.From, envelope.Message);
                break;
        }

        if (ValidateMessageType(message))
            _part.Receive(message, this);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case TopologyEffect.SendOverlay(var to, var message):
                Runtime.Metrics.OverlaySent(message);
                Send(to, new OverlayEnvelope(_part.Core.Self, message));
                break;
            case TopologyEffect.SendBroadcast(var to, var message):
                Runtime.Metrics.OverlaySent(message);
                Send(to, new BroadcastEnvelope(_part.Core.Self, message));
                break;
            case TopologyEffect.NeighborsChanged(var neighbors):
                Runtime.Gauges.NeighborCount = neighbors?.Length ?? 0;
                break;
            case TopologyEffect.ReportOverlay(var violation, var from):
                Runtime.Metrics.Violated(violation.ToString(), from);
                break;
            case TopologyEffect.ReportBroadcast(var violation, var from):
                Runtime.Metrics.Violated(violation.ToString(), from);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    private ImmutableArray<byte> Encode(object payload) =>
        payload is ReplicaChanges changes
            ? PayloadCodec.Encode(changes, _part.Core.Self)
            : PayloadCodec.Encode((MembershipMessage.Announcement)payload, _part.Core.Self);

    private object? Decode(TopologyEffect.Deliver deliver)
    {
        try
        {
            return PayloadCodec.Decode(deliver.Payload, deliver.Origin);
        }
        catch (WireFormatException)
        {
            Runtime.Metrics.Violated("MalformedPayload", deliver.Origin);
            return null;
        }
    }
}
