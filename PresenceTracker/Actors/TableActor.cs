using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>The base of the actors that replicate a table. It exchanges messages with the actor of the same name on other nodes.</summary>
internal abstract class TableActor : PartActor
{
    private readonly RemotePeers _peers;

    protected TableActor(NodeRuntime runtime, Part part, string name)
        : base(runtime, part) => _peers = new RemotePeers((ExtendedActorSystem)Context.System, runtime.Ports, runtime.LegacyNodes, name);

    public override void Execute(object effect)
    {
        if (effect is SendTableMessage(var to, var message))
        {
            _peers.Tell(to.Address, new TableEnvelope(Runtime.Directory.Self, message) { Traffic = Runtime.Traffic.Of(to.Address) });
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected sealed override void OnReceive(object message)
    {
        if (message is TableEnvelope envelope)
        {
            Runtime.Traffic.Of(envelope.From.Address).CountReceived(envelope.Bytes);
            message = new TableMessageReceived(envelope.From, envelope.Message);
        }

        if (ValidateMessageType(message))
            Handle(message);
    }

    protected abstract void Handle(object message);
}
