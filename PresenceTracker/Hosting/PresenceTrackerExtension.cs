using PresenceTracker.Configuration;
using PresenceTracker.Gateway;
using PresenceTracker.Hosting;

namespace PresenceTracker;

/// <summary>Runs the tracker as an extension of your own actor system, configured by the <c>presence</c> section of its HOCON.</summary>
/// <remarks>
/// <para>The extension registers its serializer and changes nothing else in the system. The registration makes Akka.NET recreate all
/// serializers, which drops any added with <c>system.Serialization.AddSerializer</c>. Declare your serializers in HOCON, or with
/// <c>WithCustomSerializer</c> from Akka.Hosting.</para>
/// <para>Akka.Remote settings that differ from the recommended values are logged once, with their effects.</para>
/// </remarks>
public sealed class PresenceTrackerExtension : IExtension
{
    private PresenceTrackerExtension(Tracker tracker, IActorRef gateway) => (Tracker, Gateway) = (tracker, gateway);

    /// <summary>The tracker of this actor system.</summary>
    public Tracker Tracker { get; }

    /// <summary>
    /// The actor through which other actors use the tracker by sending messages instead of calling methods. Send it a
    /// <see cref="TrackerMessage"/>.
    /// </summary>
    public IActorRef Gateway { get; }

    /// <summary>Returns the extension of an actor system. The first call starts the tracker.</summary>
    /// <exception cref="PresenceConfigurationException">One or more settings are invalid. The exception lists all of them.</exception>
    public static PresenceTrackerExtension For(ActorSystem system) =>
        system.WithExtension<PresenceTrackerExtension, PresenceTrackerExtensionProvider>();

    internal static PresenceTrackerExtension Start(ExtendedActorSystem system)
    {
        var (tracker, gateway) = NodeStartup.Run(system);
        return new PresenceTrackerExtension(tracker, gateway);
    }
}
