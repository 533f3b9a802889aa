using PresenceTracker.Wire;

namespace PresenceTracker.Transport;

/// <summary>
/// Sends messages to the actor of the same name on other nodes. They go directly to its path and have no sender. This needs no actor
/// selection, so Akka.Remote's untrusted mode can stay on.
/// </summary>
/// <param name="missing">Set if some of the contacted nodes may have no tracker; otherwise null.</param>
internal sealed class RemotePeers(
    ExtendedActorSystem system,
    PeerPorts ports,
    FormerNodes formerNodes,
    string actorName,
    MissingTrackers? missing = null
)
{
    // The protocol has another name with TLS.
    private readonly string _protocol = system.Provider.DefaultAddress.Protocol;

    private readonly bool _hasPorts = ports.CanTry(system.Provider.DefaultAddress);

    public void Tell(string address, Wire.Envelope envelope)
    {
        if (!_hasPorts || ports.IsOpen(address))
        {
            Send(address, envelope);
        }
        else
        {
            _ = ports.SendAsync(address, () => Send(address, envelope));
        }
    }

    internal IActorRef Find(string address) => Find(address, formerNodes.Contains(address) ? ActorPaths.FormerRoot : ActorPaths.Root);

    private void Send(string address, Wire.Envelope envelope)
    {
        if (envelope is MembershipEnvelope { Message: MembershipMessage.Hello })
        {
            // The node's release is not known yet, so the contact attempt goes to both paths. Current nodes ignore the copy that goes to
            // the former path.
            SendHello(Find(address, ActorPaths.Root), envelope);
            SendHello(Find(address, ActorPaths.FormerRoot), envelope);
        }
        else
        {
            Find(address).Tell(envelope, ActorRefs.NoSender);
        }
    }

    private void SendHello(IActorRef monitor, Wire.Envelope hello)
    {
        if (missing is null)
            monitor.Tell(hello, ActorRefs.NoSender);
        else
            missing.SendHello(monitor, hello);
    }

    // Needs no cache, because Akka.Remote has its own bounded cache for each thread.
    private IActorRef Find(string address, string parent) =>
        system.Provider.ResolveActorRef($"{_protocol}://{system.Name}@{address}{parent}/{actorName}");
}
