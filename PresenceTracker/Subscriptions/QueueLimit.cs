namespace PresenceTracker.Subscriptions;

/// <summary>The bound of a subscriber's queue, from <c>presence.subscriber-queue</c>.</summary>
internal readonly record struct QueueLimit(int EventsMax)
{
    /// <summary>
    /// How many diffs fit, whatever their size. A diff can be as large as its topic, as when a node fails, and a few of those must not make
    /// a fast reader lose events.
    /// </summary>
    public int Diffs => Math.Min(EventsMax, 1_024);

    public bool IsReached(int diffs, int events) => diffs >= Diffs && events >= EventsMax;
}
