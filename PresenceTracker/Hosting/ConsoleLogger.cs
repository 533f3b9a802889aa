using Akka.Event;

namespace PresenceTracker.Hosting;

/// <summary>
/// Akka.NET's console logger with less noise, for programs without .NET logging. Unless the level is DEBUG, only errors of Akka.Remote
/// are shown: it logs stack traces for a lost node, which membership reports in one line.
/// </summary>
internal sealed class ConsoleLogger : DefaultLogger
{
    /// <summary>The HOCON that selects this logger. It is a fallback, so configured loggers override it.</summary>
    public static readonly string Config =
        $"""akka.loggers = ["{typeof(ConsoleLogger).FullName}, {typeof(ConsoleLogger).Assembly.GetName().Name}"]""";

    private readonly RejectedConnectionLog _rejections = new(ClockSetup.SystemClockOf(Context.System));

    protected override void Print(LogEvent logEvent)
    {
        if (Context.System.EventStream.LogLevel != LogLevel.DebugLevel && _rejections.ThrottledWarningFor(logEvent) is { } warning)
        {
            base.Print(warning);
        }
        else if (Context.System.EventStream.LogLevel == LogLevel.DebugLevel || !IsRemotingNoise(logEvent))
        {
            base.Print(logEvent);
        }
    }

    private static bool IsRemotingNoise(LogEvent log) =>
        AkkaLogEvents.IsConnectionNoise(log) || (log.LogLevel() < LogLevel.ErrorLevel && AkkaLogEvents.IsFromRemoting(log));
}
