using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>
/// SignalR logs every failed hub call as an error with a stack trace, so any client could fill the log. This logs our own refusals at the
/// Debug level and without the trace, and leaves all other failures alone.
/// </summary>
internal sealed partial class RefusalLogFilter(ILoggerFactory inner) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(inner.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The application owns the factory.
    }

    [LoggerMessage(3005, LogLevel.Debug, "A hub call was rejected: {Reason}")]
    private static partial void LogRefused(ILogger logger, string reason);

    private sealed class Logger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception?.GetType().DeclaringType == typeof(CodedHubExceptions))
                LogRefused(inner, LogText.Escape(exception.Message));
            else
                inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
