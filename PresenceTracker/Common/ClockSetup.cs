using Akka.Actor.Setup;

namespace PresenceTracker;

/// <summary>Replaces the system clock for an actor system's tracker. See <see cref="INodeContext.SystemClock"/>.</summary>
internal sealed class ClockSetup(TimeProvider clock) : Setup
{
    private TimeProvider Clock => clock;

    public static TimeProvider SystemClockOf(ActorSystem system) =>
#pragma warning disable RS0030 // Every clock of a node starts here.
        system.Settings.Setup.Get<ClockSetup>() is { HasValue: true, Value: var setup } ? setup.Clock : TimeProvider.System;
#pragma warning restore RS0030
}
