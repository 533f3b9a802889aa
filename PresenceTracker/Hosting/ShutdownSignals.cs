using System.Runtime.InteropServices;
using Akka.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Hosting;

/// <summary>
/// Logs SIGTERM and Ctrl+C. If Akka.NET handles them too, as in an application's own actor system, this stops the application first, so
/// that it drains its connections. .NET calls signal handlers one by one, newest first, so create this after the actor system.
/// </summary>
internal sealed partial class ShutdownSignals : IDisposable
{
    private const string AkkaHook = "akka.coordinated-shutdown.run-by-clr-shutdown-hook";

    private readonly Tracker _tracker;
    private readonly PosixSignalRegistration[] _registrations;
    private bool _hasLogged;

    public ShutdownSignals(PresenceNode node, IHostApplicationLifetime lifetime, ILogger<ShutdownSignals> logger)
    {
        // Without Akka.NET's handler, the application decides what a signal means.
        var stopsOnSignal = node.System.Settings.Config.GetBoolean(AkkaHook);
        _tracker = node.Tracker;
        if (node.HasOwnSystem && !stopsOnSignal)
            AppDomain.CurrentDomain.ProcessExit += OnProcessExit;
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
        ];

        void OnSignal(PosixSignalContext context)
        {
            var isRepeated = Interlocked.Exchange(ref _hasLogged, true);
            if (!isRepeated)
                LogSignal(logger, node.Tracker.Self.Address, context.Signal);

            // A second Ctrl+C cuts the drain short. A second SIGTERM does not, because supervisors repeat it.
            if (isRepeated && context.Signal == PosixSignal.SIGINT)
                node.Tracker.InterruptDrain();
            if (stopsOnSignal)
            {
                context.Cancel = true;
                lifetime.StopApplication();
            }
        }
    }

    /// <summary>Turns off Akka.NET's handler, which would stop the tracker while the host's requests still use it.</summary>
    public static Config LeftToHost => ConfigurationFactory.ParseString($"{AkkaHook} = off");

    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= OnProcessExit;
        Array.ForEach(_registrations, registration => registration.Dispose());
    }

    // Environment.Exit does not stop the host, and peers would take the exit for a crash.
#pragma warning disable RS0030 // Real time, because a blocked exit cannot advance a fake clock.
    private void OnProcessExit(object? sender, EventArgs e) => _tracker.LeaveAsync().Wait(ShutdownTimeouts.LeaveOnExit);
#pragma warning restore RS0030

    [LoggerMessage(3295, LogLevel.Information, "Node {Address} received {Signal}, the signal to shut down")]
    private static partial void LogSignal(ILogger logger, string address, PosixSignal signal);
}
