using Akka;

namespace PresenceTracker.Hosting;

/// <summary>
/// Ends a program without a generic host after SIGTERM or Ctrl+C. This is the only code in the library that exits the process or handles
/// unhandled exceptions.
/// </summary>
/// <remarks>
/// <para>Akka.NET handles these signals by stopping the actor system, and cancels the default exit. The rest of the program would run
/// forever, or crash at its next call to the tracker. This class exits the process shortly after the node has left instead.</para>
/// <para>A generic host handles the same signals and must be left to finish its own shutdown. A <see cref="PresenceNode"/> is not given
/// the host, and .NET has no API that finds it, so a loaded hosting assembly counts as one. If that is wrong, the process keeps running, as
/// any Akka.NET program would.</para>
/// </remarks>
internal static class ProcessEnd
{
    // Completes when the node has left; null until a signal arrives.
    private static volatile Task? _terminated;

    static ProcessEnd() =>
        AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
        {
            // After a signal, this exception is the expected result of the shutdown and not a crash.
            if (_terminated is { } terminated && (unhandled.ExceptionObject as Exception)?.GetBaseException() is TrackerStoppedException)
            {
#pragma warning disable RS0030 // Blocks a process that is about to crash.
                terminated.Wait(ShutdownTimeouts.CleanupBeforeExit);
#pragma warning restore RS0030
                Environment.Exit(Environment.ExitCode);
            }
        };

    /// <summary>Whether the actor system is stopping because of a signal that a host also handles.</summary>
    public static bool IsHostHandlingSignal(ActorSystem system) => IsStoppingOnSignal(system) && HasHost();

    /// <summary>Exits the process after a signal has stopped this actor system, which must exist only for the tracker.</summary>
    public static void ExitAfterSignal(ActorSystem system) =>
        CoordinatedShutdown
            .Get(system)
            .AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "presence-process-end", () =>
            {
                if (IsStoppingOnSignal(system) && !HasHost())
                {
                    _terminated = system.WhenTerminated;
                    _ = ExitAsync(system);
                }

                return Task.FromResult(Done.Instance);
            });

    private static bool IsStoppingOnSignal(ActorSystem system) =>
        CoordinatedShutdown.Get(system).ShutdownReason is CoordinatedShutdown.ClrExitReason;

    private static bool HasHost() =>
        AppDomain.CurrentDomain.GetAssemblies().Any(assembly => assembly.GetName().Name == "Microsoft.Extensions.Hosting");

    private static async Task ExitAsync(ActorSystem system)
    {
        await system.WhenTerminated.ConfigureAwait(false);
        await Task.Delay(ShutdownTimeouts.CleanupBeforeExit, ClockSetup.SystemClockOf(system)).ConfigureAwait(false);
        Environment.Exit(Environment.ExitCode);
    }
}
