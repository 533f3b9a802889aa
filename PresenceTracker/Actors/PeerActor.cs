using PresenceTracker.Protocol.Node;
using PresenceTracker.Transport;

namespace PresenceTracker.Actors;

/// <summary>The base of the actors that exchange messages with the actor of the same name on other nodes.</summary>
internal abstract class PeerActor(NodeRuntime runtime, Part part) : PartActor(runtime, part)
{
    private readonly RemotePeers _peers = new((ExtendedActorSystem)Context.System, runtime.Ports, Context.Self.Path.Name);

    protected void Send(NodeId to, Wire.Envelope envelope)
    {
        envelope.Traffic = Runtime.Traffic.Of(to.Address);
        _peers.Tell(to.Address, envelope);
    }

    protected void CountReceived(NodeId from, int bytes) => Runtime.Traffic.Of(from.Address).CountReceived(bytes);
}
