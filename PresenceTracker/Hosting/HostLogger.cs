using Akka.Dispatch;
using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace PresenceTracker.Hosting;

/// <summary>Forwards the log events of the actor system to the host's <see cref="ILoggerFactory"/>.</summary>
internal sealed class HostLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    /// <summary>The HOCON that selects this logger instead of the console. It is a fallback, so configured loggers override it.</summary>
    public static readonly string Config = $"""
        akka.loggers = ["{typeof(HostLogger).FullName}, {typeof(HostLogger).Assembly.GetName().Name}"]
        akka.stdout-loglevel = OFF
        akka.stdout-logger-class = "{typeof(SilentLogger).FullName}, {typeof(SilentLogger).Assembly.GetName().Name}"
        """;

    private readonly RejectedConnectionLog _rejections = new(ClockSetup.SystemClockOf(Context.System));

    public HostLogger()
    {
        var setup = Context.System.Settings.Setup.Get<PresenceNode.SystemSetup>().Value;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(log => Write(setup, log));
    }

    private void Write(PresenceNode.SystemSetup setup, LogEvent log)
    {
        try
        {
            var warning = _rejections.ThrottledWarningFor(log);
            log = warning ?? log;
            var level = warning is null ? LevelOf(log, setup.Settings.IsInAkkaCluster) : LogLevel.Warning;

            // A failed start throws one exception with the cause. Akka.Remote would also log it several times, with stack traces.
            if (!setup.HasStarted && ((log is Error && AkkaLogEvents.IsFromRemoting(log)) || log.LogClass == typeof(CoordinatedShutdown)))
                level = LogLevel.Debug;

            var logger = setup.Loggers!.CreateLogger(AkkaLogEvents.CategoryOf(log));
#pragma warning disable CA1848 // The event id differs with each entry.
            logger.Log(level, AkkaLogger.EventIdOf(log), log.Cause, "{Source}: {Message}", log.LogSource, log.Message);
#pragma warning restore CA1848
        }
        catch (ObjectDisposedException)
        {
            // An actor system that failed to start can still be logging after the host has disposed its loggers.
        }
    }

    private static LogLevel LevelOf(LogEvent log, bool isInAkkaCluster) =>
        log.LogLevel() switch
        {
            // Akka.Cluster contacts its seed nodes itself, and does not log why that fails.
            AkkaLevel.WarningLevel when isInAkkaCluster && AkkaLogEvents.IsFailedAttempt(log) => LogLevel.Warning,
            not AkkaLevel.DebugLevel when AkkaLogEvents.IsConnectionNoise(log) => LogLevel.Debug,
            AkkaLevel.ErrorLevel => LogLevel.Error,
            AkkaLevel.WarningLevel => LogLevel.Warning,
            AkkaLevel.InfoLevel => LogLevel.Information,
            _ => LogLevel.Debug,
        };
}

/// <summary>
/// Discards what Akka.NET logs after its loggers have stopped. Those events would go to the console at any log level, bypassing the
/// host's filters.
/// </summary>
internal sealed class SilentLogger : MinimalLogger
{
    protected override void Log(object message) { }
}
