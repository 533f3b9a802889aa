using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Actors;

/// <summary>
/// Replicates the times at which users were last online. It passes each message to <c>LastSeenPart</c>, which decides, and executes the
/// effects. Two of them end a wait: a starting node's for its neighbors' times, and a stopping node's until its neighbors have its own.
/// </summary>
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
