using Akka.Event;
using PresenceTracker.Transport;

namespace PresenceTracker.Hosting;

/// <summary>Classifies Akka.NET's log events by source and message template, because they have no event ids.</summary>
internal static class AkkaLogEvents
{
    // The beginnings of the message templates that Akka.Remote logs for each failed connection attempt.
    private static readonly string[] AttemptMessages =
    [
        "No response from remote",
        "Tried to associate with unreachable remote address",
        "Association to [{0}] with unknown UID is reported as quarantined",
        "Connection was reset by the remote peer",
        "Removing receive buffers",
    ];

    // Some Akka.NET components log with a string source instead of a type. Akka.Remote's source starts with "remoting".
    public static string CategoryOf(LogEvent log) =>
        log.LogClass != typeof(DummyClassForStringSources) ? log.LogClass.FullName!
        : log.LogSource.StartsWith("remoting", StringComparison.Ordinal) ? $"{nameof(Akka)}.{nameof(Akka.Remote)}"
        : nameof(Akka);

    public static bool IsFromRemoting(LogEvent log) => CategoryOf(log).StartsWith("Akka.Remote", StringComparison.Ordinal);

    /// <summary>
    /// Whether the event reports a closed or refused connection, or an unresponsive node. Akka.Remote logs these on every connection
    /// attempt, whereas membership logs each change of a node's state once.
    /// </summary>
    public static bool IsConnectionNoise(LogEvent log) =>
        (log.LogClass == typeof(OneForOneStrategy) && log.LogSource.Contains("/system/endpointManager/", StringComparison.Ordinal))
        || IsFailedAttempt(log)
        || RejectedConnectionLog.IsRejection(log)
        || IsHandshakeToWrongAlias(log);

    public static bool IsFailedAttempt(LogEvent log) =>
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
