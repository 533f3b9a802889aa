using Akka.Actor.Setup;
using Akka.Dispatch;
using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Transport;
using AkkaLevel = Akka.Event.LogLevel;

namespace PresenceTracker.Hosting;

/// <summary>Hands what actors log to the host's logging, where it is filtered and written like everything else there.</summary>
internal sealed class HostLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    /// <summary>Has an actor system use this instead of the console, unless its own configuration names other loggers.</summary>
    public static readonly string Config = $"""
        akka.loggers = ["{typeof(HostLogger).FullName}, {typeof(HostLogger).Assembly.GetName().Name}"]
        akka.stdout-loglevel = OFF
        akka.stdout-logger-class = "{typeof(SilentLogger).FullName}, {typeof(SilentLogger).Assembly.GetName().Name}"
        """;

    private readonly RefusedConnections _refused = new();

    public HostLogger()
    {
        var setup = Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(log => Write(setup, log));
    }

    private void Write(LoggerFactorySetup setup, LogEvent log)
    {
        try
        {
            var news = _refused.NewsOf(log);
            log = news ?? log;
            var level = news is null ? LevelOf(log) : Microsoft.Extensions.Logging.LogLevel.Warning;

            // A failed start throws one exception with the cause. Akka.Remote would also log it several times, with stack traces.
            var category = CategoryOf(log);
            var isStartFailure =
                !setup.HasStarted
                && (
                    log.LogClass == typeof(CoordinatedShutdown)
                    || (log is Error && category.StartsWith("Akka.Remote", StringComparison.Ordinal))
                );
#pragma warning disable CA1848 // The event id differs with each entry.
            setup
                .Factory.CreateLogger(category)
                .Log(
                    isStartFailure ? Microsoft.Extensions.Logging.LogLevel.Debug : level,
                    AkkaLogger.EventIdOf(log),
                    log.Cause,
                    "{Source}: {Message}",
                    log.LogSource,
                    log.Message
                );
#pragma warning restore CA1848
        }
        catch (ObjectDisposedException)
        {
            // A system that could not start still ends when its host is gone, and there is nowhere to say it.
        }
    }

    // Parts of Akka.NET name themselves by a text instead of a type: Akka.Remote by this one, and the system's address.
    internal static string CategoryOf(LogEvent log) =>
        log.LogClass != typeof(DummyClassForStringSources) ? log.LogClass.FullName!
        : log.LogSource.StartsWith("remoting", StringComparison.Ordinal) ? $"{nameof(Akka)}.{nameof(Akka.Remote)}"
        : nameof(Akka);

    private static Microsoft.Extensions.Logging.LogLevel LevelOf(LogEvent log) =>
        log.LogLevel() switch
        {
            AkkaLevel.ErrorLevel or AkkaLevel.WarningLevel when IsOfConnection(log) => Microsoft.Extensions.Logging.LogLevel.Debug,
            AkkaLevel.ErrorLevel => Microsoft.Extensions.Logging.LogLevel.Error,
            AkkaLevel.WarningLevel => Microsoft.Extensions.Logging.LogLevel.Warning,
            AkkaLevel.InfoLevel => Microsoft.Extensions.Logging.LogLevel.Information,
            _ => Microsoft.Extensions.Logging.LogLevel.Debug,
        };

    /// <summary>
    /// Whether the event reports a closed or refused connection, or an unresponsive node. Akka.Remote logs these on every connection
    /// attempt, whereas membership logs each change of a node's state once.
    /// </summary>
    internal static bool IsOfConnection(LogEvent log) =>
        (log.LogClass == typeof(OneForOneStrategy) && log.LogSource.Contains("/system/endpointManager/", StringComparison.Ordinal))
        || (log.LogClass.Name == "ProtocolStateActor" && $"{log.Message}".StartsWith("No response from remote", StringComparison.Ordinal))
        || RefusedConnections.IsOfOne(log)
        || IsOfMisspelledHandshake(log);

    // A node cannot know whether a seed advertises its name or its IP address, so it tries both, and Akka.Remote drops one of the two.
    // If neither is right, the node that connects logs that the seed does not answer.
    private static bool IsOfMisspelledHandshake(LogEvent log) =>
        log.Message is LogMessage message
        && message.Format.StartsWith("Dropping message [{0}] for non-local recipient", StringComparison.Ordinal)
        && $"{message}".Contains($"/{ActorPaths.RootName}/{Actors.ReplicaMonitorActor.Name}", StringComparison.Ordinal);
}

/// <summary>Where <see cref="HostLogger"/> finds the logging of the host that the actor system belongs to.</summary>
internal sealed class LoggerFactorySetup(ILoggerFactory factory) : Setup
{
    private volatile bool _hasStarted;

    public ILoggerFactory Factory { get; } = factory;

    /// <summary>Whether the actor system was created. It stays false if the start fails.</summary>
    public bool HasStarted
    {
        get => _hasStarted;
        set => _hasStarted = value;
    }
}

/// <summary>
/// Takes the place of the console where Akka writes once its loggers have stopped, whatever level its settings name: past the host's
/// logging and its filters nothing is written.
/// </summary>
internal sealed class SilentLogger : MinimalLogger
{
    protected override void Log(object message) { }
}
