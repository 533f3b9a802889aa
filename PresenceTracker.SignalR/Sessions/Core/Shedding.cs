using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>When an overloaded node publishes the metas that keep changing. The default value sheds nothing.</summary>
/// <param name="UtcNow">Only aligns the nodes. A wrong clock costs more diffs, and never a longer wait.</param>
internal readonly record struct Shedding(TimeSpan Interval, DateTimeOffset UtcNow)
{
    /// <summary>
    /// Nodes with the same interval publish a topic's updates at the same point of it, so that its clients get them in one or two diffs.
    /// Different topics are spread over the interval.
    /// </summary>
    public TimeSpan UntilDue(string topic) =>
        Interval - TimeSpan.FromTicks((UtcNow.UtcTicks + (long)(StableHash.Of(topic) >> 32)) % Interval.Ticks);
}
