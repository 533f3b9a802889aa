using Akka.Remote;
using PresenceTracker.Configuration;
using PresenceTracker.Wire;

namespace PresenceTracker.Transport;

/// <summary>
/// Sends messages to the actor of the same name on other nodes. They go directly to its path and have no sender. This needs no actor
/// selection, so Akka.Remote's untrusted mode can stay on.
/// </summary>
/// <param name="ports">Tests the port of an unconnected peer first, as Akka.Remote logs a warning for each failed connection.</param>
/// <param name="trackerProbe">Asks a peer whether it runs a presence tracker before the handshake. Null if all peers do.</param>
internal sealed class RemotePeers(ExtendedActorSystem system, PeerPorts ports, string actorName, TrackerProbe? trackerProbe = null)
{
    // Either akka.tcp or, with TLS, akka.ssl.tcp.
    private readonly string _protocol = system.Provider.DefaultAddress.Protocol;

    private readonly bool _canProbe = ports.CanProbe(system.Provider.DefaultAddress);

    public void Tell(string address, Wire.Envelope envelope)
    {
        if (!_canProbe || ports.IsOpen(address))
        {
            Send(address, envelope);
        }
        else
        {
            SendAfterProbe(address, envelope);
        }
    }

    /// <summary>
    /// Closes the connection to a peer, so that the next message opens a new one. Akka.Remote can leave a connection permanently dead in
    /// one direction: if two nodes connect to each other at once and one attempt times out, that node writes to the inbound connection,
    /// which its peer has already stopped reading.
    /// </summary>
    /// <remarks>
    /// It does nothing in an application's actor system, whose connections carry system messages, such as those of death-watch.
    /// Disconnecting resets their sequence numbers on one side only, and Akka.Remote then quarantines the other side for good.
    /// </remarks>
    public void Reconnect(string address)
    {
        // A quarantine without a UID only closes the connection.
        if (PresenceConfig.RefusesSystemMessages(system.Settings.Config) && system.Provider is IRemoteActorRefProvider remoting)
            remoting.Quarantine(Find(address).Path.Address, uid: null);
    }

    // Needs no cache, because Akka.Remote has its own bounded cache for each thread.
    internal IActorRef Find(string address) =>
        system.Provider.ResolveActorRef($"{_protocol}://{system.Name}@{address}{ActorPaths.Root}/{actorName}");

    // A method of its own, so that the usual path allocates no closure.
    private void SendAfterProbe(string address, Wire.Envelope envelope) => _ = ports.SendAsync(address, () => Send(address, envelope));

    private void Send(string address, Wire.Envelope envelope)
    {
        if (trackerProbe is not null && envelope is MembershipEnvelope { Message: MembershipMessage.Hello })
            trackerProbe.SendHello(Find(address), envelope);
        else
            Find(address).Tell(envelope, ActorRefs.NoSender);
    }
}
