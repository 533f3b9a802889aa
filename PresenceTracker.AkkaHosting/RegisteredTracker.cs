using Akka.Actor;
using Akka.Hosting;

namespace PresenceTracker.AkkaHosting;

/// <summary>
/// Adds the tracker's gateway to the <see cref="ActorRegistry"/>. It is an extension because Akka.Hosting starts extensions before
/// actors, so the order of the calls in <c>AddAkka(...)</c> does not matter.
/// </summary>
internal sealed class RegisteredTracker : IExtension
{
    public RegisteredTracker(ActorSystem system) =>
        ActorRegistry.For(system).TryRegister<Tracker>(PresenceTrackerExtension.For(system).Gateway);
}

/// <summary>Akka.NET loads this type from <c>akka.extensions</c>.</summary>
internal sealed class RegisteredTrackerProvider : ExtensionIdProvider<RegisteredTracker>
{
    public override RegisteredTracker CreateExtension(ExtendedActorSystem system) => new(system);
}
