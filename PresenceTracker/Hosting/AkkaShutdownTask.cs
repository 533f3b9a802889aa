using Akka;
using PresenceTracker.Actors;

namespace PresenceTracker.Hosting;

/// <summary>Makes the node leave the cluster in the first phase of its actor system's coordinated shutdown.</summary>
internal static class AkkaShutdownTask
{
    // The exit code with which Akka.Remote shuts down the system after a failed outbound TLS handshake. The reason's type is internal.
    private const int TlsHandshakeFailed = 79;

    public static void Add(ActorSystem system, Tracker tracker, IActorRef supervisor) =>
        CoordinatedShutdown
            .Get(system)
            .AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "presence-leave", () => LeaveAsync(system, tracker, supervisor));

    private static async Task<Done> LeaveAsync(ActorSystem system, Tracker tracker, IActorRef supervisor)
    {
        // The application did not request a shutdown that TLS caused, so the tracker reports it as a failure.
        if (CoordinatedShutdown.Get(system).ShutdownReason is { ExitCode: TlsHandshakeFailed } reason)
            supervisor.Tell(new PresenceSupervisor.Failing($"{reason}"), ActorRefs.NoSender);

        // If the .NET host received the same signal, let it close its client connections before the node leaves.
        var leaving = ProcessEnd.IsHostHandlingSignal(system) ? tracker.LeaveWithHostAsync(tracker.SystemClock) : tracker.LeaveAsync();
        await leaving.ConfigureAwait(false);
        return Done.Instance;
    }
}
