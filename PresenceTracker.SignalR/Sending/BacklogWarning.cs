using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Sending;

/// <summary>Warns that a client is far behind, at most once in ten minutes for the whole node. Thread-safe.</summary>
internal sealed partial class BacklogWarning(Tracker tracker, ILogger logger)
{
    private readonly LogThrottle _throttle = new(tracker.SystemClock);

    public void Report(string connectionId, Outbox outbox, TimeSpan age)
    {
        // On the caller's timer, an exception from a logging provider would end the process.
        if (_throttle.ShouldLog(nameof(BacklogWarning)) && outbox.ListMessages() is { Length: > 0 } backlog)
            tracker.Background.Observe(nameof(BacklogWarning), Task.Run(() => Write(connectionId, backlog, age)));
    }

    private void Write(string connectionId, SharedMessage[] backlog, TimeSpan age)
    {
        var (topic, name) = backlog.CountBy(shared => (shared.Message.Topic, shared.Message.Name)).MaxBy(count => count.Value).Key;
        LogOldBacklog(connectionId, (int)age.TotalSeconds, LogText.Escape(name), LogText.Escape(topic));
    }

    [LoggerMessage(
        3280,
        LogLevel.Warning,
        "Messages for the slow connection {ConnectionId} have waited {Seconds} s. The most frequent is '{Name}' in topic '{Topic}'. "
            + "If only its latest value matters, check that ReplaceableMessages (--hub-replaceable-messages) lists it. If that does not "
            + "help, send less, and show large lists one page at a time"
    )]
    private partial void LogOldBacklog(string connectionId, int seconds, string name, string topic);
}
