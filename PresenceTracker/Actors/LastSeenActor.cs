using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Reading;

/// <summary>Replicates the times at which users were last online. The decisions are in <c>LastSeenPart</c>.</summary>
internal sealed class LastSeenActor(NodeRuntime runtime) : TableActor(runtime, Part.LastSeen)
{
    public override void Execute(object effect)
    {
        switch (effect)
        {
            case LastSeenLoaded(var isComplete):
                if (!isComplete)
                    Log.LastSeenTimedOut();
                Runtime.LastSeen.Loaded.TrySetResult();
                break;
            case HandoverEnded:
                Runtime.LastSeen.HandedOver.TrySetResult();
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Handle(object message) => Runtime.LastSeen.Receive(message, this);
}
