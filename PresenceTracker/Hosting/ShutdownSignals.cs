using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Hosting;

/// <summary>
/// Logs SIGTERM and Ctrl+C, and stops the application, which first drains its connections, before Akka.NET's handler stops the actor
/// system. .NET calls signal handlers one by one, newest first, so create this after the actor system.
/// </summary>
internal sealed partial class ShutdownSignals : IDisposable
{
    private readonly PosixSignalRegistration[] _registrations;
    private bool _hasLogged;

    public ShutdownSignals(PresenceNode node, IHostApplicationLifetime lifetime, ILogger<ShutdownSignals> logger)
    {
        // Without Akka.NET's handler, the application decides what a signal means.
        var stopsOnSignal = node.System.Settings.Config.GetBoolean("akka.coordinated-shutdown.run-by-clr-shutdown-hook");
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

            // A second Ctrl+C cuts the drain short, through the canceled token. A second SIGTERM does not, because supervisors repeat it.
            if (isRepeated && context.Signal == PosixSignal.SIGINT)
                _ = node.Tracker.DrainAsync(new CancellationToken(canceled: true));
            if (stopsOnSignal)
            {
                context.Cancel = true;
                lifetime.StopApplication();
            }
        }
    }

    public void Dispose() => Array.ForEach(_registrations, registration => registration.Dispose());

    [LoggerMessage(3295, LogLevel.Information, "Node {Address} received {Signal}, the signal to shut down")]
    private static partial void LogSignal(ILogger logger, string address, PosixSignal signal);
}
