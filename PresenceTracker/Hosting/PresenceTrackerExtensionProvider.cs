using System.ComponentModel;

namespace PresenceTracker;

/// <summary>
/// Creates the <c>PresenceTrackerExtension</c> of an actor system. List this type in <c>akka.extensions</c> to start the tracker with the
/// actor system.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PresenceTrackerExtensionProvider : ExtensionIdProvider<PresenceTrackerExtension>
{
    public override PresenceTrackerExtension CreateExtension(ExtendedActorSystem system) => PresenceTrackerExtension.Start(system);
}
