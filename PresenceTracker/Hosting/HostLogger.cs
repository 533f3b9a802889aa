using Akka.Dispatch;
using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Transport;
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

    // The beginnings of the message templates that Akka.Remote logs for each failed connection attempt.
    private static readonly string[] AttemptMessages =
    [
        "No response from remote",
        "Tried to associate with unreachable remote address",
        "Association to [{0}] with unknown UID is reported as quarantined",
        "Connection was reset by the remote peer",
        "Removing receive buffers",
    ];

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
            if (!setup.HasStarted && ((log is Error && IsFromRemoting(log)) || log.LogClass == typeof(CoordinatedShutdown)))
                level = LogLevel.Debug;

            var logger = setup.Loggers!.CreateLogger(CategoryOf(log));
#pragma warning disable CA1848 // The event id differs with each entry.
            logger.Log(level, AkkaLogger.EventIdOf(log), log.Cause, "{Source}: {Message}", log.LogSource, log.Message);
#pragma warning restore CA1848
        }
        catch (ObjectDisposedException)
        {
            // An actor system that failed to start can still be logging after the host has disposed its loggers.
        }
    }

    // Some Akka.NET components log with a string source instead of a type. That of Akka.Remote starts with "remoting".
    private static string CategoryOf(LogEvent log) =>
        log.LogClass != typeof(DummyClassForStringSources) ? log.LogClass.FullName!
        : log.LogSource.StartsWith("remoting", StringComparison.Ordinal) ? $"{nameof(Akka)}.{nameof(Akka.Remote)}"
        : nameof(Akka);

    internal static bool IsFromRemoting(LogEvent log) => CategoryOf(log).StartsWith("Akka.Remote", StringComparison.Ordinal);

    private static LogLevel LevelOf(LogEvent log, bool isInAkkaCluster) =>
        log.LogLevel() switch
        {
            // Akka.Cluster contacts its seed nodes itself, and does not log why that fails.
            AkkaLevel.WarningLevel when isInAkkaCluster && IsFailedAttempt(log) => LogLevel.Warning,
            not AkkaLevel.DebugLevel when IsConnectionNoise(log) => LogLevel.Debug,
            AkkaLevel.ErrorLevel => LogLevel.Error,
            AkkaLevel.WarningLevel => LogLevel.Warning,
            AkkaLevel.InfoLevel => LogLevel.Information,
            _ => LogLevel.Debug,
        };

    /// <summary>
    /// Whether the event reports a closed or refused connection, or an unresponsive node. Akka.Remote logs these on every connection
    /// attempt, whereas membership logs each change of a node's state once.
    /// </summary>
    internal static bool IsConnectionNoise(LogEvent log) =>
        (log.LogClass == typeof(OneForOneStrategy) && log.LogSource.Contains("/system/endpointManager/", StringComparison.Ordinal))
        || IsFailedAttempt(log)
        || RejectedConnectionLog.IsRejection(log)
        || IsHandshakeToWrongAlias(log);

    private static bool IsFailedAttempt(LogEvent log) =>
        IsFromRemoting(log)
        && ((log.Message as LogMessage)?.Format ?? $"{log.Message}") is var template
        && AttemptMessages.Any(start => template.StartsWith(start, StringComparison.Ordinal));

    // A node cannot know whether a seed advertises its name or its IP address, so it tries both, and Akka.Remote drops one of the two.
    // If neither is right, the node that connects logs that the seed does not answer.
    private static bool IsHandshakeToWrongAlias(LogEvent log) =>
        log.Message is LogMessage message
        && message.Format.StartsWith("Dropping message [{0}] for non-local recipient", StringComparison.Ordinal)
        && $"{message}".Contains($"/{ActorPaths.RootName}/{Actors.ReplicaMonitorActor.Name}", StringComparison.Ordinal);
}

/// <summary>
/// Discards what Akka.NET logs after its loggers have stopped. Those events would go to the console at any log level, bypassing the
/// host's filters.
/// </summary>
internal sealed class SilentLogger : MinimalLogger
{
    protected override void Log(object message) { }
}
