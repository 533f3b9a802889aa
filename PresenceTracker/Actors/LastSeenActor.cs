using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Reading;

/// <summary>Replicates the times at which users were last online. The decisions are in <c>LastSeenPart</c>.</summary>
internal sealed class LastSeenActor(NodeRuntime runtime) : TableActor(runtime, Part.LastSeen, Name)
{
    public const string Name = "last-seen";

    private readonly ILogger _log = Context.GetLogger().AsLogger();

    public override void Execute(object effect)
    {
        if (effect is LastSeenLoaded(var isComplete))
        {
            if (!isComplete)
            {
                _log.LastSeenTimedOut();
            }

            Runtime.LastSeen.Loaded.TrySetResult();
        }
        else if (effect is HandoverEnded)
        {
            Runtime.LastSeen.HandedOver.TrySetResult();
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected override void Handle(object message) => Runtime.LastSeen.Receive(message, this);
}
