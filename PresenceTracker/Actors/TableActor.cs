using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>The base of the actors that replicate a table to other nodes: bans, last-seen times or the states of rooms.</summary>
internal abstract class TableActor(NodeRuntime runtime, Part part) : PeerActor(runtime, part)
{
    public override void Execute(object effect)
    {
        if (effect is SendTableMessage(var to, var message))
        {
            Send(to, new TableEnvelope(Runtime.Directory.Self, message));
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected override void OnReceive(object message)
    {
        if (message is TableEnvelope envelope)
        {
            CountReceived(envelope.From, envelope.Bytes);
            message = new TableMessageReceived(envelope.From, envelope.Message);
        }

        if (ValidateMessageType(message))
            Handle(message);
    }

    protected abstract void Handle(object message);
}
