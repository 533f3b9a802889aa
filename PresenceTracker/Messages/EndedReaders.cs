using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Messages;

/// <summary>
/// Warns once of a message whose reader the <see cref="ReadDeadline"/> has ended. That loop saw no error, so the application would not
/// notice the loss. Thread-safe.
/// </summary>
internal sealed class EndedReaders(Func<ILogger> log)
{
    private ImmutableHashSet<string> _topics = [];
    private bool _hasWarned;

    public void Add(string topic) => ImmutableInterlocked.Update(ref _topics, topics => topics.Add(topic));

    public void WarnIfMissed(string topic)
    {
        if (
            Volatile.Read(ref _topics) is { IsEmpty: false } topics
            && topics.Contains(topic)
            && !Interlocked.Exchange(ref _hasWarned, true)
        )
            log().MessageMissedByEndedReader(topic);
    }
}
