using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Records log entries in order.</summary>
/// <param name="category">The prefix of the categories to record.</param>
internal sealed class RecordingLoggerProvider(string category = "PresenceTracker.Hosting") : ILoggerProvider
{
    private readonly Channel<(LogLevel Level, string Text)> _lines = Channel.CreateUnbounded<(LogLevel, string)>();

    /// <summary>All entries so far.</summary>
    public ConcurrentQueue<(string Category, LogLevel Level, string Text, Exception? Exception)> Entries { get; } = new();

    /// <summary>The event id of each text that has been logged.</summary>
    public ConcurrentDictionary<string, EventId> EventIds { get; } = new(StringComparer.Ordinal);

    public Task<(LogLevel Level, string Text)> NextAsync() => _lines.Reader.ReadAsync().AsTask().InTime();

    public ILogger CreateLogger(string categoryName) =>
        new RecordingLogger(categoryName.StartsWith(category, StringComparison.Ordinal) ? this : null, categoryName);

    public void Dispose() => _lines.Writer.TryComplete();

    private void Record(string name, LogLevel level, EventId id, string text, Exception? exception)
    {
        EventIds[text] = id;
        Entries.Enqueue((name, level, text, exception));
        _lines.Writer.TryWrite((level, text));
    }

    private sealed class RecordingLogger(RecordingLoggerProvider? log, string name) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => log is not null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => log?.Record(name, logLevel, eventId, formatter(state, exception), exception);
    }
}
