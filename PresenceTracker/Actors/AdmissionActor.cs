using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>Orders the newcomers of rooms that have an admission rule. The decisions are in <see cref="AdmissionPart"/>.</summary>
internal sealed class AdmissionActor(NodeRuntime runtime) : PeerActor(runtime, Part.Admission)
{
    private readonly AdmissionPart _part = new(runtime.Directory, room => runtime.ViewOf(room).Topic(room));

    public override void Execute(object effect)
    {
        if (effect is SendClaimMessage(var to, var message))
            Send(to, new ClaimEnvelope(Runtime.Directory.Self, message));
        else
            base.Execute(effect);
    }

    protected override void OnReceive(object message)
    {
        if (message is ClaimEnvelope envelope)
        {
            CountReceived(envelope.From, envelope.Bytes);
            message = new ClaimMessageReceived(envelope.From, envelope.Message);
        }

        if (ValidateMessageType(message))
            _part.Receive(message, this);
    }
}
